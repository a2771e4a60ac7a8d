import { expect, it } from 'vitest';
import { missingRoute } from '../../src/volume/lock-routes.ts';
import { founded } from '../cluster/a-cluster.ts';
import { alive, dead, Leader } from '../planner/a-plan.ts';
import { member } from './a-volume-state.ts';

const oneWay = alive({ links: { 'net-a': { state: 'alive', silentMs: 0, hearsUs: false } } });

it.each([
  ['a link in both directions', alive(), undefined],
  ['a link in one direction', oneWay, 'it has no link to n2'],
  ['a link only to a third node', dead(250, { heardByOthers: true }), 'it has no link to n2'],
  ['no link at all, which the leader deals with', dead(), undefined],
])('a member with %s', (_, n2, detail) => {
  const view = new Leader(founded, { n1: alive(), n2 }).view();
  expect(missingRoute(view, [member(1), member(2)])?.detail).toBe(detail);
});
