/**
 * The contract of `ReplicaPort`, on real servers: each trap of a standby, and the rule against it. The tests play the
 * part of the rules and of the log, so they need no cluster.
 */
import { describe } from 'vitest';
import { FIRST_WITH_FAILOVER_SLOTS } from '../../../src/resources/services/postgresql/replication/names.ts';
import { archiveCases } from './replica/archive.ts';
import { commitCases } from './replica/commits.ts';
import { copyCases } from './replica/copies.ts';
import type { Build } from './replica/machine.ts';
import { operatorCases } from './replica/operators.ts';
import { settingsCases } from './replica/settings.ts';
import { subscriberCases } from './replica/subscribers.ts';
import { userFileCases } from './replica/user-files.ts';

export function replicaContract(build: Build): void {
  describe(`a leg of PostgreSQL ${build.version}`, { timeout: 180_000 }, () => {
    describe('commits', () => commitCases(build));
    describe('copies', () => copyCases(build));
    describe('files of the user', () => userFileCases(build));
    describe('settings', () => settingsCases(build));
    describe('archive', () => archiveCases(build));
    describe('operators', () => operatorCases(build));
    if (build.version >= FIRST_WITH_FAILOVER_SLOTS)
      describe('subscribers', () => subscriberCases(build));
  });
}
