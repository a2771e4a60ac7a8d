/** The long lease of a restart or a disarm, and the adoption of running groups. */
import type { SystemMutant } from './system-mutant.ts';

const holder = 'src/daemon/lease/lease-holder.ts';
const expiry = 'src/daemon/lease/extension-expiry.ts';
const silenced = { scenario: 'silenced extensions', within: 3 } as const;
const unnoticed = { scenario: 'unnoticed work', within: 2 } as const;

export const EXTENSIONS: readonly SystemMutant[] = [
  {
    name: 'extension-not-honoured',
    file: 'src/cluster/apply/apply.ts',
    find: 'extensionOf(state, group) !== null',
    replace: 'false',
    also: [
      {
        file: 'src/planner/planner.ts',
        find: 'waitForExtension(input.state, group) ?? waitForFence',
        replace: 'waitForFence',
      },
    ],
    breaks: 'Restart and disarm: a group with an extension gets no new owner',
    ...silenced,
  },
  {
    name: 'extension-expires-early',
    file: expiry,
    find: 'endsMs = now + lastsMs',
    replace: 'endsMs = now + lastsMs / 2',
    breaks: 'Restart and disarm: the other nodes count the whole extension',
    ...silenced,
  },
  {
    name: 'rest-of-an-extension-too-short',
    file: expiry,
    find: 'Math.ceil(endsMs - now)',
    replace: '0',
    breaks: 'Restart and disarm: the committed rest of an extension is never too short',
    ...silenced,
  },
  {
    name: 'extension-ended-before-the-guardian-knows',
    file: 'src/lease/owner-extension.ts',
    find: 'if (!lease.isSettled) return null;',
    replace: '',
    breaks:
      'Restart and disarm: an owner ends its extension after its guardian has an ordinary lease',
    ...silenced,
  },
  {
    name: 'extension-ended-before-the-peers-hear',
    file: 'src/lease/owner-extension.ts',
    find: 'if (committed !== null && isUnheard &&',
    replace: 'if (false &&',
    breaks: 'Restart and disarm: a new daemon keeps the extension until its peers hear it',
    scenario: 'relayed restart',
    within: 2,
  },
  {
    name: 'extension-outlasts-a-pause',
    file: holder,
    find: "case 'paused':",
    replace: "case 'paused': if (this.lease.isExtended) return [];",
    breaks: 'P4: a node that notices a pause of its clock gives its extension up',
    scenario: 'paused extensions',
    within: 3,
  },
  {
    name: 'inherited-lease-begins-anew',
    file: 'src/daemon/lease/io/guardian-link.ts',
    find: 'handover, serveUntilMs, downByMs,',
    replace: 'handover, serveUntilMs: serveUntilMs + 800, downByMs: downByMs + 800,',
    breaks: 'Restart and disarm: an inherited group keeps its deadlines',
    ...silenced,
  },
  {
    name: 'old-guardian-keeps-its-groups',
    file: 'src/lease/guardian/guardian.ts',
    find: 'this.#registered.clear();',
    replace: '',
    breaks: 'Restart and disarm: the old guardian lets go of what it has handed over',
    ...unnoticed,
  },
  {
    name: 'silence-voids-an-extension',
    file: holder,
    find: 'return this.lease.isExtended',
    replace: 'return now < 0',
    breaks: 'Restart and disarm: a disarmed owner serves without any connection',
    ...unnoticed,
  },
  {
    name: 'no-wait-for-the-next-daemon',
    file: 'src/planner/recovery.ts',
    find: 'if (hasCrashed &&',
    replace: 'if (false &&',
    breaks: 'Restart and disarm: after a crash, the leader waits as long as the guardian does',
    ...unnoticed,
  },
];
