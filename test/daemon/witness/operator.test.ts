/** What an operator reads about the witness. */
import { describe, expect, it } from 'vitest';
import { isWitnessAddress } from '../../../src/cluster/witness-address.ts';
import { whyNode } from '../../../src/operator/explain/why.ts';
import { applyAll, founded, member, refusal, resource, serving } from '../../cluster/a-cluster.ts';
import { QUORATE, withVerdict } from '../../operator/server/fake-daemon.ts';
import { aVolume } from '../../volume/a-volume.ts';

const KEY = 'k'.repeat(43);
const problem = { code: 'WITNESS_UNREACHABLE', detail: 'no such disk' };

describe('a witness', () => {
  it('has an address that names it beyond doubt', () => {
    const sound = [
      'disk:naa.6001',
      'disk:/dev/disk/by-id/wwn-0x6',
      `w.example:7401/${KEY}`,
      `[::1]:1/${KEY}`,
    ];
    const unsound = [
      '',
      'disk:',
      'disk:/dev/sdb',
      'w:7401',
      `w:70000/${KEY}`,
      `disk:naa.${'6'.repeat(220)}`,
    ];
    expect([...sound, ...unsound].filter(isWitnessAddress)).toEqual(sound);
  });

  it.each(['naa.6001', '/dev/disk/by-id/wwn-0x6001', '/dev/mapper/data'])(
    'shares %s with no group',
    (disk) => {
      const parameters = { identity: 'naa.6001', 'device@n2': ['/dev/mapper/data'] };
      const resources = [{ ...resource('lun', 'disk'), parameters }];
      const definition = { group: 'web', resources, preferred: [] };
      const define = {
        kind: 'define-group',
        definition,
        expectedRevision: 1,
        whenDown: true,
        by: 'ada',
      } as const;
      const use = { kind: 'set-witness', address: `disk:${disk}`, by: 'ada' } as const;
      // While the group serves, its new definition is only pending.
      for (const state of [founded, serving]) {
        expect(refusal(applyAll(state, use), define)).toBe('WITNESS_DISK_SHARED');
        expect(refusal(applyAll(state, define), use)).toBe('WITNESS_DISK_SHARED');
        const address = 'disk:naa.60012';
        expect(applyAll(state, define, { ...use, address }).witness).toBe(address);
      }
    },
  );

  it('shares its disk with no volume', () => {
    const definition = aVolume({ interconnect: Object.keys(member(1).addresses)[0] ?? '' });
    const define = { kind: 'define-volume', definition, expectedRevision: 0, by: 'ada' } as const;
    const address = `disk:${definition.disk.parameters['identity']}`;
    const use = { kind: 'set-witness', address, by: 'ada' } as const;
    expect(refusal(applyAll(founded, use), define)).toBe('WITNESS_DISK_SHARED');
    expect(refusal(applyAll(founded, define), use)).toBe('WITNESS_DISK_SHARED');
  });

  it('that fails is explained with its remedy, and causes a warning', () => {
    const witness = { address: 'disk:naa.6001', votes: true, problem, countedBy: null };
    const { answer, remedies } = whyNode({ ...QUORATE, witness }, [], 'witness') ?? {};
    expect(answer?.[0]).toContain('disk:naa.6001 fails: WITNESS_UNREACHABLE (no such disk)');
    expect(remedies?.join()).toContain('keep both servers running');
    const { dangers } = withVerdict({ ...QUORATE, witness }).verdict;
    expect(dangers.find(({ name }) => name === 'witness')?.level).toBe('warning');
  });
});
