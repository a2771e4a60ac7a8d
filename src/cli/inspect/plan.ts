/** `holdfast cluster plan` shows what the cluster would do after some events, and why. It changes nothing. */
import { buffer } from 'node:stream/consumers';
import { z } from 'zod';
import { decodeState, encodeState } from '../../cluster/codec.ts';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { textOf } from '../../lib/text.ts';
import { writeOutput } from '../../linux/host/trusted-path.ts';
import { streamOf } from '../../linux/input.ts';
import type { Answer } from '../../operator/api/operator.ts';
import { type ClusterSnapshot, type WhatIf, whatIf } from '../../operator/what-if/what-if.ts';
import { type CommandContext, printAnswer, printResult, snapshotOf } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { paint, type Terminal } from '../render/terminal.ts';

export type PlanOptions = {
  readonly if?: readonly string[];
  readonly from?: string;
  readonly save?: string;
};

/**
 * This process computes the plan, because that can take seconds and would delay the daemon's heartbeats.
 * @throws {HoldfastError} BAD_SCENARIO, UNKNOWN_NODE, UNKNOWN_GROUP, or the refusal of a move
 */
export async function plan(context: CommandContext, options: PlanOptions): Promise<ExitCode> {
  const { if: texts = [], from, save } = options;
  const snapshot = from === undefined ? await snapshotOf(context) : await readSnapshot(from);
  if (save !== undefined) {
    // It holds the definitions of the groups, which other users of this machine may not read.
    await writeOutput(save, `${JSON.stringify(snapshot)}\n`, 0o600);
    const line = `saved; use it with \`holdfast cluster plan --from ${save} --if "NODE dies"\``;
    return printResult(context, { ok: true, file: save }, [line]);
  }
  const result = whatIf(snapshot.data, texts);
  if (!result.ok) throw new HoldfastError(result.error.code, { detail: result.error.detail });
  return printAnswer(context, { ...snapshot, data: result.value }, renderPlan);
}

const seen = z.looseObject({
  node: z.string(),
  state: z.enum(['alive', 'suspect', 'dead']),
  links: z.record(z.string(), z.looseObject({ state: z.string() })),
  preflight: z.array(z.looseObject({ group: z.string(), eligible: z.boolean() })),
  groups: z.array(z.looseObject({ group: z.string(), epoch: z.number(), state: z.string() })),
});
const saved = z.looseObject({
  data: z.looseObject({
    state: z.unknown(),
    view: z.looseObject({ self: z.string(), nodes: z.record(z.string(), seen) }),
    timeouts: z.looseObject({
      heartbeatMs: z.number(),
      silenceMs: z.number(),
      preflightIntervalMs: z.number(),
    }),
    wallMs: z.number().nullable(),
  }),
});

/** @throws HoldfastError CONFIG_NOT_FOUND, CONFIG_INVALID: the file is not what `--save` wrote. */
async function readSnapshot(file: string): Promise<Answer<ClusterSnapshot>> {
  try {
    const answer = saved.parse(JSON.parse(textOf(await buffer(streamOf(file)), file))) as unknown;
    const kept = answer as Answer<ClusterSnapshot>;
    const checked = decodeState(encodeState(kept.data.state));
    if (!checked.ok) throw new Error(checked.error.detail);
    return { ...kept, data: { ...kept.data, state: checked.value } };
  } catch (error) {
    const detail = messageOf(error);
    const missing = error instanceof Error && 'code' in error && error.code === 'ENOENT';
    const code = missing ? 'CONFIG_NOT_FOUND' : 'CONFIG_INVALID';
    throw new HoldfastError(code, { place: file, detail }, { cause: error });
  }
}

function renderPlan(
  terminal: Terminal,
  { summary, steps, waiting, owners, mounts = {}, noQuorum }: WhatIf,
): readonly string[] {
  if (noQuorum !== '') return [paint(terminal, 'red', noQuorum)];
  const lines = steps.flatMap(({ what, why, nodes }, at) => [
    `${at + 1}. ${what}`,
    ...(why === '' ? [] : [`   because: ${why}`]),
    ...nodes.map(({ node, why: message }) => paint(terminal, 'dim', `   ${node}: ${message}`)),
  ]);
  const waits = waiting.map(({ group, code, why }) =>
    paint(terminal, 'yellow', `${group} would wait, ${code}: ${why}`),
  );
  const nowhere = paint(terminal, 'red', 'nowhere');
  const ends = [
    ...Object.entries(mounts).map(
      ([volume, nodes]) => `volume ${volume}: ${nodes.join(', ') || nowhere}`,
    ),
    ...Object.entries(owners).map(([group, owner]) => `${group}: ${owner ?? nowhere}`),
  ];
  return [
    paint(terminal, Object.values(owners).includes(null) ? 'red' : null, summary),
    ...lines,
    ...waits,
    '',
    'in the end:',
    ...ends.map((line) => `  ${line}`),
  ];
}
