/** The rows of the benchmark, in the order of a round. Rows that a ratio compares are neighbours. */
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { type LabKind, openLab } from '../../test/tools/lab/open-lab.ts';
import type { Needs } from '../../test/tools/sandbox/packages.ts';
import { openServiceLab } from '../clients/cluster.ts';
import { postgresql } from '../clients/services.ts';
import type { Load } from '../clients/trial.ts';
import {
  maxWalSizeOf,
  type Tuning,
  underHoldfast,
  underPacemaker,
  underPatroni,
  underPromotable,
} from './postgresql.ts';
import type { Measurement, RowName } from './summary.ts';
import { toyUnderHoldfast, toyUnderPeer } from './toy.ts';

export type Setting = {
  readonly kind: LabKind;
  readonly load: Load;
  readonly say: (line: string) => void;
};

export type Row = RowName & {
  /** Null: the row has the toy, and no database. */
  readonly maxWalSize: string | null;
  /** Each run gets a new laboratory, so that no run inherits anything from another. */
  open(setting: Setting): Promise<Lab>;
  /** Forms the cluster, and measures one power loss. */
  measure(lab: Lab, setting: Setting): Promise<Measurement>;
};

export const PROGRAMS: Readonly<Record<string, Needs>> = {
  keepalived: { keepalived: 'keepalived' },
  pacemaker: {
    pacemakerd: 'pacemaker corosync resource-agents',
    crm_mon: 'pacemaker-cli-utils',
    fence_scsi: 'fence-agents sg3-utils',
  },
  patroni: { patroni: 'patroni python3-etcd', etcd: 'etcd-server' },
};

export const ROWS: readonly Row[] = [
  toy('holdfast', 'default'),
  ...['default', 'tuned'].map((tuning) => toy('keepalived', tuning)),
  ...['default', 'tuned', 'fenced', 'disk', 'disk-tuned'].map((tuning) => toy('pacemaker', tuning)),
  database('holdfast', 'postgresql', 1, underHoldfast),
  database('pacemaker', 'postgresql', 1, underPacemaker),
  database('patroni', 'postgresql', 3, underPatroni),
  database('holdfast', 'postgresql-tuned', 1, underHoldfast),
  database('pacemaker', 'postgresql-tuned', 1, underPacemaker),
  database('patroni', 'postgresql-tuned', 3, underPatroni),
  database('holdfast', 'postgresql-sync', 2, underHoldfast),
  database('pacemaker', 'postgresql-sync', 2, underPromotable),
  database('patroni', 'postgresql-sync', 2, underPatroni),
];

/** The rows that both ratios need. All of their databases have PostgreSQL's defaults. */
const isUsual = ({ peer, tuning }: RowName): boolean =>
  tuning === 'postgresql-sync' || (tuning === 'postgresql' && peer !== 'patroni');

/**
 * @param choice lists with commas; without both, the usual rows are chosen
 * @throws LabError USAGE
 */
export function chosenRows(choice: Partial<RowName>, kind: LabKind): readonly Row[] {
  const peers = namesIn(choice, 'peer');
  const tunings = namesIn(choice, 'tuning');
  // The clients of a database run only in the native laboratory.
  const isNative = kind === 'native';
  const wantsUsual = isNative && choice.peer === undefined && choice.tuning === undefined;
  const rows = ROWS.filter(({ maxWalSize }) => isNative || maxWalSize === null).filter((row) =>
    wantsUsual ? isUsual(row) : peers.includes(row.peer) && tunings.includes(row.tuning),
  );
  if (rows.length > 0) return rows;
  throw new LabError('USAGE', `the ${kind} laboratory has no row with this peer and this tuning`);
}

function namesIn(choice: Partial<RowName>, key: keyof RowName): readonly string[] {
  const known = [...new Set(ROWS.map((row) => row[key]))];
  const names = choice[key]?.split(',') ?? known;
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return names;
  throw new LabError('USAGE', `--${key}: "${unknown}" is none of ${known.join(', ')}`);
}

function toy(peer: string, tuning: string): Row {
  return {
    peer,
    tuning,
    maxWalSize: null,
    open: ({ kind, say }) => openLab(kind, { nodes: 3, luns: 1, say }),
    measure: (lab, { say }) =>
      peer === 'holdfast' ? toyUnderHoldfast(lab, say) : toyUnderPeer(lab, { peer, tuning }),
  };
}

/** @param luns one for each copy of the database */
function database(
  peer: string,
  tuning: Tuning,
  luns: number,
  measure: (lab: Lab, tuning: Tuning, load: Load) => Promise<Measurement>,
): Row {
  return {
    peer,
    tuning,
    maxWalSize: maxWalSizeOf(tuning),
    open: ({ say }) => openServiceLab(postgresql, luns, say),
    measure: (lab, { load }) => measure(lab, tuning, load),
  };
}
