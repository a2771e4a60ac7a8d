/**
 * A group's ended outages as bytes. Each snapshot checks and encodes every field of the state, and a hundred outages
 * would have more fields than all the rest of their group. As bytes, they cost one copy.
 *
 * The bytes are MessagePack: rows of numbers, in which a name is a position in a list of names. This is stored data, so
 * a new field goes to the end of its row.
 */
import { decode, encode } from '../../lib/codec.ts';
import { CAUSE_KINDS, STAGE_KINDS } from '../../lib/outage.ts';
import {
  type Cause,
  type EndedOutage,
  type PackedPast,
  STEP_PHASES,
  type Stage,
  type Step,
  type Sums,
} from './schema.ts';
import type { Span } from './sums.ts';

/** Each list is oldest first. */
export type Past = Readonly<{
  outages: readonly EndedOutage[];
  /** The times of maintenance. */
  unwatched: readonly Span[];
  /** What is left of the outages and the times of maintenance that no longer fit. */
  dropped: readonly (Span & Sums)[];
}>;

/** -1: none. */
type Name = number;
type CauseRow = [kind: number, node: Name, resource: Name, code: Name, detailLength: number];
/** Its times, and those of a stage, count from the start of the outage. */
type StepRow = [
  phase: number,
  resource: Name,
  node: Name,
  atMs: number,
  durationMs: number,
  takeover: number,
  hasFailed: boolean,
];
type OutageRow = [
  startMs: number,
  unknownMs: number,
  lengthMs: number,
  from: Name,
  to: Name,
  epoch: number,
  index: number,
  takeovers: number,
  reason: Name,
  cause: CauseRow,
  setback: CauseRow | null,
  stages: [kind: number, atMs: number][],
  steps: StepRow[],
];
type SpanRow = [startMs: number, lengthMs: number];
type SumsRow = [
  planned: number,
  unplanned: number,
  possible: number,
  plannedMs: number,
  unplannedMs: number,
  unknownMs: number,
];
type Rows = [
  names: string[],
  outages: OutageRow[],
  unwatched: SpanRow[],
  dropped: [SpanRow, SumsRow][],
];

export function pack({ outages, unwatched, dropped }: Past): PackedPast {
  const packer = new Packer();
  const outageRows = outages.map((outage) => packer.outage(outage));
  const rows: Rows = [
    [...packer.names.keys()],
    outageRows,
    unwatched.map(spanRow),
    dropped.map(({ planned, unplanned, possible, plannedMs, unplannedMs, unknownMs, ...span }) => [
      spanRow(span),
      [planned, unplanned, possible, plannedMs, unplannedMs, unknownMs],
    ]),
  ];
  return { packed: encode(rows), detail: packer.details.join('') };
}

export function unpack({ packed, detail }: PackedPast): Past {
  const [names, outages, unwatched, dropped] = decode(packed) as Rows;
  const unpacker = new Unpacker(names, detail);
  return {
    outages: outages.map((row) => unpacker.outage(row)),
    unwatched: unwatched.map(spanOf),
    dropped: dropped.map(
      ([span, [planned, unplanned, possible, plannedMs, unplannedMs, unknownMs]]) => ({
        ...spanOf(span),
        planned,
        unplanned,
        possible,
        plannedMs,
        unplannedMs,
        unknownMs,
      }),
    ),
  };
}

const spanRow = ({ startMs, endMs }: Span): SpanRow => [startMs, endMs - startMs];
const spanOf = ([startMs, lengthMs]: SpanRow): Span => ({ startMs, endMs: startMs + lengthMs });

class Packer {
  readonly names = new Map<string, Name>();
  readonly details: string[] = [];

  outage(outage: EndedOutage): OutageRow {
    const { startMs, setback } = outage;
    return [
      startMs,
      outage.knownFromMs - startMs,
      outage.endMs - startMs,
      this.#name(outage.from),
      this.#name(outage.to),
      outage.epoch,
      outage.index,
      outage.takeovers,
      this.#name(outage.reason),
      this.#cause(outage.cause),
      setback === undefined ? null : this.#cause(setback),
      outage.stages.map(({ kind, atMs }) => [STAGE_KINDS.indexOf(kind), atMs - startMs]),
      outage.steps.map((step) => [
        STEP_PHASES.indexOf(step.phase),
        this.#name(step.resource),
        this.#name(step.node),
        step.atMs - startMs,
        step.durationMs,
        step.takeover,
        step.hasFailed === true,
      ]),
    ];
  }

  #cause({ kind, node, resource, code, detail }: Cause): CauseRow {
    this.details.push(detail);
    const position = CAUSE_KINDS.indexOf(kind);
    return [position, this.#name(node), this.#name(resource), this.#name(code), detail.length];
  }

  #name(name: string | null | undefined): Name {
    return typeof name === 'string' ? this.names.getOrInsert(name, this.names.size) : -1;
  }
}

/** It must read the causes in the order in which they were packed. */
class Unpacker {
  readonly #names: readonly string[];
  readonly #details: string;
  #detailAt = 0;

  constructor(names: readonly string[], details: string) {
    this.#names = names;
    this.#details = details;
  }

  outage(row: OutageRow): EndedOutage {
    const [startMs, unknownMs, lengthMs, from, to, epoch, index, takeovers, reason] = row;
    const { 9: cause, 10: setback, 11: stages, 12: steps } = row;
    return {
      startMs,
      knownFromMs: startMs + unknownMs,
      endMs: startMs + lengthMs,
      from: this.#names[from] ?? null,
      to: this.#names[to] ?? null,
      epoch,
      index,
      takeovers,
      reason: (this.#names[reason] ?? null) as EndedOutage['reason'],
      cause: this.#cause(cause),
      setback: setback === null ? undefined : this.#cause(setback),
      stages: stages.map(
        ([kind, atMs]): Stage => ({ kind: STAGE_KINDS[kind] ?? 'recovery', atMs: startMs + atMs }),
      ),
      steps: steps.map((step) => this.#step(step, startMs)),
    };
  }

  #step([phase, resource, node, atMs, durationMs, takeover, hasFailed]: StepRow, startMs: number) {
    return {
      phase: STEP_PHASES[phase] ?? 'serve',
      resource: this.#names[resource],
      node: this.#names[node] ?? '',
      atMs: startMs + atMs,
      durationMs,
      takeover,
      hasFailed: hasFailed || undefined,
    } satisfies Step;
  }

  #cause([kind, node, resource, code, detailLength]: CauseRow): Cause {
    this.#detailAt += detailLength;
    return {
      kind: CAUSE_KINDS[kind] ?? 'other',
      node: this.#names[node] ?? null,
      resource: this.#names[resource],
      code: this.#names[code],
      detail: this.#details.slice(this.#detailAt - detailLength, this.#detailAt),
    };
  }
}
