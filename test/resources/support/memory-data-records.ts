/** The records of services' data, as the cluster would keep them. */
import type { ImagePin } from '../../../src/cluster/image-pin.ts';
import type { DataRecord, DataStamp, ExpectedData } from '../../../src/cluster/service-data.ts';
import { assert } from '../../../src/lib/assert.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { DataRecords, ImageRecord } from '../../../src/resources/agent.ts';
import { contextOf } from './definitions.ts';

export class MemoryDataRecords implements DataRecords {
  /** The last finding about any service. */
  unsafeRestart: string | null = null;
  /** Of any container. */
  pin: ImagePin | null = null;
  readonly #expected = new Map<string, ExpectedData>();

  expected(resource: string): ExpectedData {
    return this.#expected.get(resource) ?? { kind: 'any-or-none' };
  }

  async commit(resource: string, record: DataRecord, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const before = this.expected(resource);
    if (before.kind === 'recorded' && before.record.identity !== record.identity) {
      throw new HoldfastError('SERVICE_DATA_DIFFERENT', { resource });
    }
    const unsealed = before.kind === 'recorded' &&
      before.stamp && { stamp: { atMs: before.stamp.atMs } };
    this.#expected.set(resource, { ...unsealed, kind: 'recorded', record });
  }

  stamp(resource: string, identity: string, stamp: DataStamp): void {
    const before = this.expected(resource);
    if (before.kind !== 'recorded' || before.record.identity !== identity) return;
    if (stamp.atMs > (before.stamp?.atMs ?? 0)) this.#expected.set(resource, { ...before, stamp });
  }

  judgeRestart(_resource: string, unsafe: string | null): void {
    this.unsafeRestart = unsafe;
  }

  restartFinding(): string | null {
    return this.unsafeRestart;
  }

  imageRecord(_resource: string, image: string): ImageRecord {
    return {
      pin: this.pin,
      commit: async (launch) => {
        this.pin = { parameters: { image }, node: contextOf().node, ...launch };
      },
    };
  }

  /** Pretends that another node has made the record. */
  change(resource: string, change: Partial<DataRecord>): void {
    const before = this.expected(resource);
    assert(before.kind === 'recorded', `${resource} has a record`);
    this.#expected.set(resource, { ...before, record: { ...before.record, ...change } });
  }

  /** Does what `holdfast data accept [--empty]` does. */
  accept(resource: string, { empty = false }: { readonly empty?: boolean } = {}): void {
    this.#expected.set(resource, { kind: empty ? 'any-or-none' : 'any' });
  }
}
