/** The rules of `holdfast reboot`. */
import type { Mutant } from './mutant.ts';

const file = 'test/operator/view/own-reboot.test.ts';

export const REBOOT: readonly Mutant[] = [
  {
    name: 'all-reboot-at-once',
    file: 'src/cluster/apply-reboot.ts',
    find: 'if (rebootingNode(state) !== null) return outOfTurn;',
    replace: '',
    breaks: 'The log admits one node at a time to a reboot.',
    caughtBy: { file, test: 'take turns' },
  },
  {
    name: 'reboot-without-a-spare-vote',
    file: 'src/operator/api/reboot-wait.ts',
    find: '(staying.length + helping) * 2 <= voters.length + witnesses',
    replace: 'staying.length === 0',
    breaks: 'A node reboots only if the other voters keep a majority.',
    caughtBy: { file, test: 'while another voter is dead' },
  },
];
