/** A node that an early release has barred from disks stays barred. The recorded clusters have no initiator names. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { clashOf } from '../../src/cluster/initiators.ts';
import { replayedAll } from '../../src/conversion/replay.ts';
import { convertedState } from '../../src/conversion/state.ts';
import { folderOf } from '../tools/stored/releases.ts';

const initiators = ['iqn.2020-01.org.example:twin'];
const earlyState = () =>
  JSON.parse(readFileSync(`${folderOf('483e3789')}/backup`, 'utf8')).content.state;

it('with one name in the snapshot, and its twin in a later entry', () => {
  const early = earlyState();
  early.members.node3.initiators = initiators;
  const state = convertedState(early);
  expect(clashOf(state, 'node3')).toBeNull();
  const command = { kind: 'set-initiators', node: 'node1', initiators };
  expect(clashOf(replayedAll(state, [{ command }]), 'node1')).toMatch('node1 and node3 are both');
});

it('as the twin of a removed member', () => {
  const early = earlyState();
  Object.assign(early.members.node1, { initiators, sharedWithRemoved: initiators });
  early.removed.push({ node: 'node9', number: 9, peerId: 'gone' });
  expect(clashOf(convertedState(early), 'node1')).toMatch('a removed member, node9');
});
