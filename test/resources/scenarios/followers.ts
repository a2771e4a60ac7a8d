/** Addresses for every kind of client: who follows a group to its next owner, and by what. */
import { equal, notEqual } from 'node:assert/strict';
import { until } from '../../tools/until.ts';
import { must } from '../support/shell.ts';
import { SwitchStage } from '../support/switch-stage.ts';
import type { Scenario } from './addresses.ts';

const TRY_MAC = `${import.meta.dirname}/../support/try-mac.ts`;
const FOUR = '192.0.2.60';
const SIX = '2001:db8::60';

async function staged(act: (stage: SwitchStage) => Promise<void>): Promise<void> {
  const stage = await SwitchStage.build();
  try {
    await act(stage);
  } finally {
    await stage.destroy();
  }
}

export const followerScenarios: readonly Scenario[] = [
  {
    name: 'doctor finds a switch that drops the frames of a virtual MAC, in either direction',
    run: () =>
      staged(async (stage) => {
        const verdict = (...members: string[]) =>
          stage.on('one', process.execPath, TRY_MAC, 'wire', ...members).trim();
        equal(verdict(), 'unknown', 'no other machine is known');
        equal(verdict('192.0.2.12:7400'), 'good');
        equal(verdict('[2001:db8::12]:7400'), 'good');
        const card =
          /link\/ether (\S+)/.exec(stage.on('one', 'ip', 'link', 'show', 'wire'))?.[1] ?? '';
        must('bridge', 'link', 'set', 'dev', 'to-one', 'learning', 'off', 'flood', 'off');
        must('ip', 'link', 'set', 'to-one', 'type', 'bridge_slave', 'fdb_flush');
        must('bridge', 'fdb', 'replace', card, 'dev', 'to-one', 'master', 'static');
        equal(verdict('192.0.2.12:7400'), 'failure', 'the switch delivers only to the card');
        must('bridge', 'link', 'set', 'dev', 'to-one', 'flood', 'on', 'locked', 'on');
        equal(
          verdict('192.0.2.12:7400'),
          'failure',
          'the switch accepts only the card as a source',
        );
        equal(stage.on('one', 'ip', 'link', 'show', 'type', 'macvlan').trim(), '');
      }),
  },
  {
    name: 'a client that ignores gratuitous ARP follows a virtual MAC to the next owner (pain 18: stale ARP)',
    run: () =>
      staged(async (stage) => {
        const mac = await stage.serve('one', 'mac', `${FOUR}/24`);
        stage.isDeaf(FOUR, mac);
        equal(stage.answersClient(FOUR), true, 'the first owner');
        stage.powerOff('one');
        equal(stage.answersClient(FOUR), false, 'nobody');
        equal(await stage.serve('two', 'mac', `${FOUR}/24`), mac, 'the MAC address moves along');
        equal(stage.answersClient(FOUR), true, 'the next owner');
      }),
  },
  {
    name: 'the same client does not follow an address without a virtual MAC: the control',
    run: () =>
      staged(async (stage) => {
        stage.isDeaf(FOUR, await stage.serve('one', 'plain', `${FOUR}/24`));
        equal(stage.answersClient(FOUR), true);
        stage.powerOff('one');
        await stage.serve('two', 'plain', `${FOUR}/24`);
        equal(stage.answersClient(FOUR), false);
      }),
  },
  {
    name: 'frames that are not IP follow the virtual MAC, and not the MAC of a card',
    run: () =>
      staged(async (stage) => {
        const mac = await stage.serve('one', 'mac', `${FOUR}/24`);
        equal(stage.answersFrames(mac), true, 'the first owner');
        stage.powerOff('one');
        equal(stage.answersFrames(mac), false, 'nobody');
        await stage.serve('two', 'mac', `${FOUR}/24`);
        equal(stage.answersFrames(mac), true, 'the next owner');
        const card = /link\/ether (\S+)/.exec(stage.on('one', 'ip', '-o', 'link', 'show', 'wire'));
        equal(stage.answersFrames(card?.[1] ?? ''), false, 'the control');
      }),
  },
  {
    name: 'a client of IPv6 follows the unsolicited advertisement to another MAC',
    run: () =>
      staged(async (stage) => {
        const before = await stage.serve('one', 'plain', `${SIX}/64`);
        equal(stage.answersClient(SIX), true, 'the first owner');
        equal(stage.neighbour(SIX), before);
        stage.powerOff('one');
        const after = await stage.serve('two', 'plain', `${SIX}/64`);
        notEqual(after, before);
        await until(() => stage.neighbour(SIX) === after, { what: 'the client knows' });
        equal(stage.answersClient(SIX), true, 'the next owner');
      }),
  },
];
