/**
 * What fills a file system, as a text and as advice. The owner finds it, and the text travels in its heartbeat. So
 * the text is short, and each node derives the advice from the text.
 */

export type SpaceUse = { readonly percent: number } & (
  | { readonly kind: 'path'; readonly path: string }
  | { readonly kind: 'slot'; readonly slot: string }
  | { readonly kind: 'unarchived' | 'wal' | 'binary-log' }
);

const NAMES = {
  slot: 'pg_wal, kept by slot ',
  unarchived: 'pg_wal, not archived yet',
  wal: 'pg_wal',
  'binary-log': 'the binary log',
  path: 'in ',
} as const;

const ONCE_RUNNING = 'Once the database runs,';
const ADVICE: Readonly<Record<Exclude<SpaceUse['kind'], 'path'>, string>> = {
  slot:
    `${ONCE_RUNNING} look that slot up in pg_replication_slots, and bring its replica back. ` +
    'If the replica is gone for good, call pg_drop_replication_slot(); it then needs a new base backup. ' +
    '`max_slot_wal_keep_size` limits what a slot keeps.',
  unarchived:
    'Repair `archive_command`, whose errors are in `holdfast logs GROUP`. PostgreSQL then frees the space by itself. ' +
    'Each segment that you skip breaks the restore to a point in time.',
  wal: 'Lower `max_wal_size` or `wal_keep_size`. PostgreSQL then frees the space at its next checkpoints.',
  'binary-log':
    `${ONCE_RUNNING} use PURGE BINARY LOGS, and set \`binlog_expire_logs_seconds\`. ` +
    'Replicas and a restore to a point in time cannot do without the logs that they have not read.',
};

/** Such as `95 % is pg_wal, kept by slot old_replica`. */
export function spaceUseText(use: SpaceUse): string {
  const name = use.kind === 'path' ? use.path : use.kind === 'slot' ? use.slot : '';
  return `${use.percent} % is ${NAMES[use.kind]}${name}`;
}

/** Finds the result of `spaceUseText` at the end of a detail. Null: no resource has one. */
export function spaceUseIn(resources: readonly { readonly detail?: string | undefined }[]) {
  const found = resources.map(({ detail = '' }) => /\b\d+ % is (.+)$/.exec(detail)).find(Boolean);
  if (!found) return null;
  const [text, what = ''] = found;
  const kinds = ['slot', 'unarchived', 'wal', 'binary-log'] as const;
  const kind = kinds.find((candidate) => what.startsWith(NAMES[candidate]));
  return { text, advice: kind === undefined ? null : ADVICE[kind] };
}
