/** A tmpfs stands in for the volume, because the agent looks only at its directory. */
import { equal } from 'node:assert/strict';
import { closeSync, existsSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { mountAt } from '../../../src/linux/mounts.ts';
import { BindAgent } from '../../../src/resources/storage/bind/agent.ts';
import { usingVolume } from '../../volume/a-volume.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { must } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';

export function bindOnVolume(parent: string): Scenario {
  const [shared, directory] = [join(parent, 'shared-volume'), join(parent, 'bound-volume')];
  const bind = resource('bind', { filesystem: 'data', subdirectory: 'www', directory });
  const context = contextOf({ resources: [usingVolume(), bind], volumeDirectories: { shared } });
  const agent = new BindAgent({ clock });
  return {
    name: 'bind: needs its volume mounted, and leaves it mounted after a busy stop',
    run: async () => {
      mkdirSync(shared, { recursive: true });
      equal((await agent.start(bind, context)).code, 'MOUNT_FAILED');
      must('mount', '-t', 'tmpfs', 'volume', shared);
      equal((await agent.start(bind, context)).status, 0);
      equal((await agent.monitor(bind, context)).status, 0);
      const held = openSync(join(directory, 'page'), 'w');
      equal((await agent.stop(bind, context)).status, 0);
      closeSync(held);
      equal(mountAt(directory), null);
      equal(existsSync(join(shared, 'www/page')), true);
      must('umount', shared);
    },
  };
}
