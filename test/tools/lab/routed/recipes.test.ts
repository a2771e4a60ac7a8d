/** The example of docs/install/routed-networks.md that calls a provider's API. */
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { routeStepsIn } from '../../../../src/cluster/routed.ts';
import { checkGroupsFile } from '../../../../src/config/groups-file.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { blockUnder } from '../first-hour/manual.ts';
import { BY_API } from './recipes.ts';

const HOUR_MS = 3_600_000;
const HETZNER_REQUESTS_PER_HOUR = 3_600;

it("the manual's route lets ten groups leave a quarter of Hetzner's requests unused", () => {
  const groups = [{ name: 'db', ...parse(blockUnder(BY_API, 'yaml')) }];
  const { faults, wanted } = checkGroupsFile('db.yaml', stringify({ groups }), null);
  expect(faults).toEqual([]);
  const { resources } = assertDefined(wanted?.groups[0], 'a valid group');
  const route = resources.find(({ name }) => routeStepsIn(resources).includes(name));
  const checksPerHour = HOUR_MS / assertDefined(route, 'the route').monitorIntervalMs;
  expect(10 * checksPerHour).toBeLessThan(0.75 * HETZNER_REQUESTS_PER_HOUR);
});
