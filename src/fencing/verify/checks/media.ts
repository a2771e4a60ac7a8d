/**
 * Checks of writes. They try guarantee P2 on the disk itself:
 * - The disk refuses every write opcode of an unregistered node.
 * - A refused write leaves the medium unchanged.
 * - A write in flight does not land after its sender was preempted.
 *
 * The checks write back what they read, so a faulty disk loses no data. Only with `scratch` do they write other data.
 * Without it, the last two checks stay unproven. Reference: SBC-3 §4.17; SPC-4 §5.13.11.2.6.
 */

import { NVME_WRITE_OPCODES } from '../../devices/nvme/media-commands.ts';
import { WRITE_OPCODES } from '../../devices/scsi/media-commands.ts';
import { ask, hold, judged, type Kind, preempt, read, register, write } from '../talk.ts';
import type { Check, Finding, Judgement, WriteOpcode } from '../types.ts';

const SCRATCH = 'run it with --scratch on a disk whose data do not matter';

export const OPCODES: Check = {
  name: 'write opcodes',
  withoutSecond: 'a fenced machine could have a command that still writes',
  *talk({ keys, scratch, isNvme }) {
    yield* hold(keys.first, 1);
    const data = (yield* read('first')).data ?? '';
    const findings: Finding[] = [];
    for (const opcode of isNvme ? NVME_WRITE_OPCODES : WRITE_OPCODES) {
      if (opcode === 'Write Zeroes' && !scratch) {
        findings.push({
          check: opcode,
          ...judged('unproven', 'not tried: it changes data', SCRATCH),
        });
        continue;
      }
      const own = yield* write('first', data, opcode);
      const strange = yield* write('second', data, opcode);
      findings.push({ check: opcode, ...judge(opcode, own, strange) });
    }
    return findings;
  },
};

function judge(opcode: WriteOpcode, own: Kind, strange: Kind): Judgement {
  if (strange === 'reservation-conflict') {
    const holder = own === 'not-supported' ? '; the disk does not support it' : '';
    if (own === 'good' || own === 'not-supported') {
      return judged('works', `the disk refuses an unregistered node${holder}`);
    }
    const means = 'the owner could not use it: file systems that need it will fail';
    return judged('limited', `the disk answered "${own}" to the holder`, means);
  }
  if (strange === 'not-supported') return judged('works', 'the disk does not support it');
  if (opcode.startsWith('SYNCHRONIZE')) {
    const seen = `the disk answered "${strange}" to an unregistered node`;
    return judged('differs', seen, 'no effect: a flush carries no data');
  }
  const seen = `the disk answered "${strange}" to an unregistered node`;
  const basic = opcode.startsWith('WRITE (');
  return judged(
    'unsuitable',
    seen,
    basic
      ? 'reservations are not enforced: no group may use this disk'
      : `a fenced machine can still write with ${opcode}: no group may use this disk`,
  );
}

export const CONFLICT_DATA: Check = {
  name: 'refused write',
  withoutSecond: 'a write that is refused could still reach the disk',
  *talk({ keys, scratch }) {
    yield* hold(keys.first, 1);
    const { data } = yield* read('first');
    if (data === null) return judged('unsuitable', 'the disk cannot be read');
    const sent = scratch ? altered(data, 0x5a) : data;
    const kind = yield* write('second', sent);
    const after = yield* read('first');
    if (kind !== 'reservation-conflict' || after.data !== data) {
      const found = after.data === data ? 'unchanged' : 'changed';
      const seen = `the write returned ${kind}, and the data are ${found}`;
      const means = 'a fenced machine can write: no group may use this disk';
      return judged('unsuitable', seen, means);
    }
    const seen = 'the disk refuses a write of an unregistered node';
    if (scratch) return judged('works', `${seen}; the data are unchanged`);
    return judged('unproven', `${seen}; only the existing data were sent`, SCRATCH);
  },
};

export const IN_FLIGHT: Check = {
  name: 'writes in flight',
  withoutSecond: 'a late write of a dead owner is not ruled out',
  *talk({ keys, scratch }) {
    yield* hold(keys.first, 1);
    yield* register('second', 0n, keys.second);
    const { data } = yield* read('first');
    if (data === null) return judged('unsuitable', 'the disk cannot be read');
    const begun = yield* ask('first', {
      kind: 'begin-writes',
      data: scratch ? altered(data, 0x11) : data,
    });
    const taken = yield* preempt('second', keys.second, keys.first, { type: 1, abort: true });
    // The new owner writes. No write of the old owner may replace these data.
    const newer = scratch ? altered(data, 0x22) : data;
    const wrote = yield* write('second', newer);
    const ended = yield* ask('first', { kind: 'end-writes' });
    const after = yield* read('second');
    if (taken === 'not-supported') return withoutAbort();
    const good = ended.kind === 'writes' ? ended.good : 0;
    const last = ended.kind === 'writes' ? ended.last : ended.kind;
    if (begun.kind !== 'good' || taken !== 'good' || wrote !== 'good') {
      const seen = `begin ${begun.kind}, preempt ${taken}, write of the new owner ${wrote}`;
      return judged('unsuitable', seen, 'a takeover under load does not work');
    }
    if (last === 'good') {
      const seen = `the old owner wrote ${good} times and was never refused`;
      return judged('unsuitable', seen, 'a fenced machine goes on writing');
    }
    if (after.data !== newer) {
      const seen = 'a write of the old owner landed after PREEMPT AND ABORT was answered';
      return judged('unsuitable', seen, 'a takeover would lose newer data');
    }
    const seen = `${good} writes succeeded, then ${last}`;
    if (scratch) {
      return judged('works', `${seen}; nothing landed afterwards`);
    }
    return judged('unproven', `${seen}; only the existing data were sent`, SCRATCH);
  },
};

function withoutAbort(): Judgement {
  const seen = 'PREEMPT AND ABORT is not supported, so nothing is aborted';
  return judged('limited', seen, 'takeovers depend on LOGICAL UNIT RESET alone');
}

export const FLUSH: Check = {
  name: 'flush of the owner',
  *talk({ keys: { first } }) {
    yield* hold(first, 1);
    const { kind } = yield* ask('first', { kind: 'synchronize-cache' });
    if (kind === 'good') return judged('works', 'SYNCHRONIZE CACHE succeeds');
    if (kind === 'not-supported') {
      const seen =
        'SYNCHRONIZE CACHE is not supported: the disk has no volatile cache, or hides it';
      return judged('differs', seen, 'ask the storage vendor');
    }
    const means = 'acknowledged writes may be lost: no group may use this disk';
    return judged('unsuitable', `SYNCHRONIZE CACHE returned ${kind}`, means);
  },
};

/** Changes every byte. Different masks give different data. */
function altered(data: string, mask: number): string {
  return Buffer.from(Buffer.from(data, 'base64').map((byte) => byte ^ mask)).toString('base64');
}
