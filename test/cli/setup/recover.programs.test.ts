import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { contextOf } from '../../../src/cli/command.ts';
import { recover } from '../../../src/cli/setup/recover.ts';
import { firstState } from '../../../src/cluster/state.ts';
import { loadConfig } from '../../../src/config/load.ts';
import { createLog } from '../../../src/daemon/raft/io/recovery.ts';
import { founded, resource } from '../../cluster/a-cluster.ts';
import { scratch } from '../../tools/scratch.ts';

const config = fileURLToPath(new URL('../../../config/three-nodes.yaml', import.meta.url));

it.each([
  ['power-fence', true],
  ['application', false],
])('with a %s, it warns that the lost machines are switched off: %s', async (type, warns) => {
  const dataDirectory = scratch('holdfast-recover-');
  const { clusterId, node } = await loadConfig(config, { node: 'node1' });
  const web = firstState({ group: 'web', resources: [resource('one', type)], preferred: [] });
  await createLog({ dataDirectory, clusterId, node }, { ...founded, groups: { web } });
  const output: string[] = [];
  const context = {
    ...contextOf({}),
    print: (lines: readonly string[]) => void output.push(...lines),
  };
  await expect(recover(context, { config, node, dataDirectory })).rejects.toThrow(
    'RECOVER_NOT_FORCED',
  );
  expect(output.join().includes('holdfast member confirm-off NODE')).toBe(warns);
});
