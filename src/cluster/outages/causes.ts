/** The cause that a line of the history stands for, if it begins an outage or makes one worse. */
import { OWNER_RESTARTED } from '../../lib/give-back.ts';
import type { CauseKind } from '../../lib/outage.ts';
import type { HistoryEntry } from '../state.ts';
import type { Account, Cause } from './schema.ts';

/** The fields of the line's command. `detail` is a failure's own message. */
export type Said = Readonly<{
  by?: string | undefined;
  code?: string | undefined;
  detail?: string | undefined;
  proof?: 'owner' | 'guardian' | undefined;
  account?: Account | undefined;
}>;

const ORDERS = { boot: 'stop', move: 'move', restart: 'restart', failover: 'other' } as const;
const DEATHS: Partial<Record<string, CauseKind>> = {
  silence: 'node-lost',
  'proof-of-death': 'daemon-lost',
};

export function causeOf(
  line: HistoryEntry,
  { by = '', code, detail = '', proof, account }: Said,
): Cause {
  const { node, from, reason, evidence } = line;
  if (account?.cause) return account.cause;
  switch (line.event) {
    case 'released':
      return { kind: ORDERS[reason ?? 'failover'], node: from, detail: by };
    case 'assigned':
      return {
        kind: DEATHS[evidence?.kind ?? ''] ?? 'other',
        node: from,
        detail: evidence?.detail ?? '',
      };
    case 'expired':
      return { kind: 'node-lost', node, detail };
    case 'takeover-failed':
      if (code === OWNER_RESTARTED) return { kind: 'node-restarted', node, detail };
      return { kind: 'failure', node, ...(code !== undefined && { code }), detail };
    case 'stopped':
      if (proof === 'guardian') return { kind: 'daemon-lost', node, detail: '' };
      return { kind: line.clean ? 'shutdown' : 'other', node, detail: '' };
    default:
      return { kind: line.interruption?.isPlanned ? 'change' : 'other', node, detail: '' };
  }
}
