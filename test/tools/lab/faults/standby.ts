/** Faults of the standby of a replicated database, and of its stream. */
import {
  ALWAYS,
  type Fault,
  type Heal,
  IN_A_PAIRING,
  NOTHING_TO_HEAL,
  type Target,
} from './fault.ts';

const ofStandbys = {
  reach: 'node',
  weight: 2,
  fits: ({ isReplicated }) => isReplicated,
  leadsTo: IN_A_PAIRING,
} satisfies Partial<Fault>;

const SERVER = '^([^ ]*/postgres -D|postgres: )';
const COPY = '^[^ ]*/(pg_rewind|pg_basebackup|postgres --single)';

/** Null: no process has matched. */
async function send(
  signal: 'KILL' | 'STOP' | 'TERM',
  pattern: string,
  { site, node }: Target,
): Promise<Heal | null> {
  if (site.power.isAway(node)) return null;
  const { output } = await node.exec(
    `pids=$(pgrep -f '${pattern}') && kill -${signal} $pids; echo $pids`,
  );
  const pids = /^\d[\d ]*$/m.exec(output)?.[0];
  if (pids === undefined) return null;
  if (signal !== 'STOP') return NOTHING_TO_HEAL;
  return site.power.inThisBoot(node, () => node.exec(`kill -CONT ${pids}`));
}

export const standbyKill: Fault = {
  ...ofStandbys,
  name: 'standby-kill',
  hitsOnlyStandby: true,
  isInstant: true,
  inject: (target) => send('KILL', `${SERVER}|${COPY}`, target),
};

export const standbyHang: Fault = {
  ...ofStandbys,
  name: 'standby-hang',
  hitsOnlyStandby: true,
  inject: (target) => send('STOP', SERVER, target),
};

/** The standby acknowledges, but falls behind. */
export const replayHang: Fault = {
  ...ofStandbys,
  name: 'replay-hang',
  hitsOnlyStandby: true,
  inject: (target) => send('STOP', '^postgres: startup', target),
};

/** Commits neither begin nor cease to wait for the standby meanwhile. */
export const checkpointerHang: Fault = {
  ...ofStandbys,
  name: 'checkpointer-hang',
  weight: 1,
  inject: (target) => send('STOP', '^postgres: checkpointer', target),
};

export const streamEnd: Fault = {
  ...ofStandbys,
  name: 'stream-end',
  isInstant: true,
  hitsOnlyOwner: true,
  bearableMs: ALWAYS,
  inject: (target) => send('TERM', '^postgres: walsender', target),
};
