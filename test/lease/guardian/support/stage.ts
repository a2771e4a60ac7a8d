import { Guardian } from '../../../../src/lease/guardian/guardian.ts';
import type {
  FromGuardian,
  GuardianEvidence,
  ToGuardian,
} from '../../../../src/lease/guardian/messages.ts';
import type { Clock } from '../../../../src/lib/clock.ts';
import { HoldfastError } from '../../../../src/lib/error.ts';
import type { Teardown } from '../../../../src/linux/teardown.ts';

export type Register = Extract<ToGuardian, { kind: 'register' }>;
export type Grant = Partial<Register> & { readonly requestId?: number };

export function renewalOf(
  { group, epoch, serveUntilMs, downByMs }: Register,
  requestId: number,
): ToGuardian {
  return { kind: 'renew', requestId, serveUntilMs, downByMs, subjects: [[group, epoch]] };
}

export class Stage {
  nowMs = 1_000;
  readonly done: string[] = [];
  readonly told: FromGuardian[] = [];
  readonly published: GuardianEvidence[] = [];
  /** Kinds that fail, and how often they still do. */
  readonly resisting = new Map<string, number>();
  /** A proof is out when this has resolved. */
  repeated: Promise<void> = Promise.resolve();
  /** Addresses whose silence ended, and those that this machine has. */
  readonly forgotten: string[] = [];
  readonly here = new Set<string>();
  filterFails = false;
  readonly clock: Clock = {
    now: () => this.nowMs,
    after: async (delayMs) => {
      this.nowMs += delayMs;
    },
  };
  readonly guardian = new Guardian({
    clusterId: 'c',
    clock: this.clock,
    filter: {
      open: async (addresses, untilMs) => {
        if (this.filterFails) throw new HoldfastError('PACKET_FILTER_FAILED');
        this.done.push(`open ${addresses.join()} until ${untilMs}`);
        return true;
      },
      block: async (addresses) => void this.done.push(`block ${addresses.join()}`),
      suspend: async (addresses) => void this.done.push(`suspend ${addresses.join()}`),
      forget: async (addresses) => {
        this.forgotten.push(...addresses);
      },
    },
    hasAddress: async (address) => this.here.has(address),
    undo: async (item) => {
      const left = this.resisting.get(item.kind) ?? 0;
      this.done.push(left > 0 ? `${item.kind} fails` : item.kind);
      this.resisting.set(item.kind, left - 1);
      if (left > 0) throw new HoldfastError('PROCESS_NOT_KILLED');
    },
    publish: async (evidence) => {
      this.done.push('publish');
      this.published.push(evidence);
      await this.repeated;
    },
    tell: (message) => {
      this.done.push(message.kind);
      this.told.push(message);
    },
    log: () => {},
  });

  /** Sends the list of a group, and a renewal for that group alone. */
  async register({ requestId = 1, ...fields }: Grant = {}): Promise<void> {
    await this.guardian.receive(this.message(fields), this.renewal({ requestId, ...fields }));
  }

  renewal({ requestId = 1, ...fields }: Grant): ToGuardian {
    return renewalOf(this.message(fields), requestId);
  }

  message(fields: Partial<Register> = {}): Register {
    return {
      kind: 'register',
      group: 'db',
      epoch: 7,
      serveUntilMs: 1_300,
      downByMs: 1_350,
      addresses: ['192.0.2.9'],
      teardown: ITEMS,
      secret: 's',
      publishTo: ['192.0.2.1:1'],
      ...fields,
    };
  }
}

export const ITEMS: readonly Teardown[] = [
  { kind: 'block-address', group: 'db', address: '192.0.2.9' },
  { kind: 'kill-process-group', pid: 4711, startTicks: 1 },
  { kind: 'unmount-lazily', path: '/srv' },
];

/** A guardian that holds the usual group. */
export async function registeredStage(): Promise<Stage> {
  const stage = new Stage();
  await stage.register();
  return stage;
}
