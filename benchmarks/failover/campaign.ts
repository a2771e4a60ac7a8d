/**
 * Many runs of one fault on one cluster. Each run begins with everything whole and answered, ends
 * with everything whole again, and keeps what the client saw and what the cluster says of its phases.
 */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { DEFAULT_TIMEOUTS, type Timeouts } from '../../src/cluster/timing.ts';
import type { Timeline } from '../../src/operator/api/operator.ts';
import {
  FailoverLab,
  type FailoverLabOptions,
  type Owner,
} from '../../test/tools/lab/failover-lab.ts';
import { run as runProgram } from '../../test/tools/lab/kernel/host.ts';
import { until } from '../../test/tools/lab/kernel/index.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { FLOATING_IP, LEDGER_PORT, MOUNT_POINT } from '../../test/tools/lab/lab-config.ts';
import { type Answer, dualAnswersMs, longestSilenceMs, missingAnswers } from './answers.ts';
import { DiskWatch } from './disk-watch.ts';
import type { Fault } from './faults.ts';
import { type Floor, floor } from './floor.ts';
import type { Piece, Run } from './pieces.ts';
import { Prober } from './prober.ts';
import { keepEvidence } from './slow.ts';

/** What came of one fault; the rest of a `Piece` is known to whoever owns the laboratory. */
export type Seen = Pick<Piece, 'runs' | 'lost' | 'acknowledged' | 'failed'>;

export type CampaignOptions = {
  readonly lab: Lab;
  readonly timeouts: Timeouts;
  /** The address of the witness of two servers. */
  readonly witness?: string | undefined;
  /** Starts the cluster, and names the application's directory, if the group has no disk of its own. */
  readonly form?: (options: FailoverLabOptions) => Promise<FailoverLab>;
  readonly directory?: string;
  /** All but one have no resources. Default: 1. */
  readonly groups?: number;
  /** How long the application needs to start. */
  readonly startMs: number;
  /** It is started early and waits: `prestart` of the application agent. */
  readonly prestart: boolean;
  /** The logs of a run that takes longer are kept. */
  readonly slowMs: number;
  /** No run begins after this. */
  readonly end: AbortSignal;
  /** Nor is one that is under way waited for. */
  readonly now: AbortSignal;
  readonly say: (line: string) => void;
};

const NEVER = new AbortController().signal;

/** The toy that other benchmarks compare with: it starts in 20 ms, and its campaign has no time limit. */
export const TOY: Omit<CampaignOptions, 'lab' | 'say'> = {
  timeouts: DEFAULT_TIMEOUTS,
  startMs: 20,
  prestart: false,
  slowMs: Infinity,
  end: NEVER,
  now: NEVER,
};

/** Between two runs nothing is wrong: a client that waits for longer has found something. */
const CALM_MS = 200;
const SLOW_SYNC_MS = 50;
const STEADY_ANSWERS = 40;
const FLOOR_RUNS = 8;

export class Campaign {
  readonly #options: CampaignOptions;
  readonly all: FailoverLab;
  readonly prober: Prober;
  readonly #programs: { readonly answerer: string; readonly prober: string };
  readonly #disk = new DiskWatch();
  /** The watch begins with the first fault, because its syncs can stall a virtual CPU. */
  #watching: Promise<void> | null = null;
  /** Answers of the last run that were part of it. */
  #counted = 0;

  private constructor(options: CampaignOptions, all: FailoverLab, programs: Programs) {
    this.#options = options;
    this.all = all;
    this.#programs = programs;
    this.prober = new Prober(options.lab, programs.prober, FLOATING_IP, LEDGER_PORT);
  }

  static async start(options: CampaignOptions): Promise<Campaign> {
    const { lab, timeouts, startMs, prestart, witness, say } = options;
    const { form = FailoverLab.start, directory = MOUNT_POINT } = options;
    const programs = await build(lab);
    const command = [programs.answerer, FLOATING_IP, String(LEDGER_PORT), directory];
    const application = {
      name: 'server',
      type: 'application',
      needs: ['data', 'address'],
      command: [...command, String(startMs), ...(prestart ? ['prestart'] : [])],
      prestart,
      readiness: { tcp: `${FLOATING_IP}:${LEDGER_PORT}` },
    };
    const all = await form({
      lab,
      say,
      timeouts,
      application,
      // What is measured is a restart and not how many of them are allowed.
      policy: { restarts: { count: 1_000, within: '1min' } },
      witness,
      emptyGroups: (options.groups ?? 1) - 1,
      clients: false,
      bundled: true,
    });
    const campaign = new Campaign(options, all, programs);
    await campaign.prober.waitFor(() => true, STEADY_ANSWERS, 'the client is answered');
    return campaign;
  }

  /** As many runs as there is time for; a run that fails is the last one, and said. */
  async run(fault: Fault, wanted: number): Promise<Seen> {
    const { lab, end, now, say } = this.#options;
    this.#watching ??= this.#disk.run(lab.directory).catch((error) => say(`disk watch: ${error}`));
    const runs: Run[] = [];
    let failed: string | null = null;
    const ended = new Promise<null>((resolve) => {
      now.addEventListener('abort', () => resolve(null), { once: true });
    });
    while (runs.length < wanted && !end.aborted && failed === null) {
      const run = await Promise.race([this.#once(fault), ended]).catch((error: unknown) => {
        failed = String(error).split('\n')[0] ?? '';
        return null;
      });
      if (run === null) break;
      runs.push(run);
      say(`${fault.name} ${runs.length}/${wanted}: ${asText(run)}`);
      if (run.outageMs > this.#options.slowMs) this.#keep(fault.name, run);
    }
    if (failed !== null) this.#keep(fault.name, { failed });
    let lost = 0;
    if (failed === null && !now.aborted) {
      lost = await this.lost().catch((error: unknown) => {
        failed = String(error).split('\n')[0] ?? '';
        return 0;
      });
    }
    const acknowledged = this.prober.acknowledged.size;
    return { runs, lost, acknowledged, failed };
  }

  #keep(name: string, what: object): void {
    const { lab, say } = this.#options;
    say(`kept for a look: ${keepEvidence(lab, name, what)}`);
  }

  stop(): void {
    this.#disk.stop();
    this.prober.stop();
  }

  /** The last thing to be asked for: the cluster is stopped and its disk given away. */
  async floor(orderly: boolean): Promise<Floor> {
    this.#disk.stop();
    const { lab, startMs, prestart, say } = this.#options;
    await this.all.cluster.stopAll();
    const { answerer } = this.#programs;
    const prober = this.prober;
    const application = { answerer, startMs, prestart };
    return await floor({ lab, prober, ...application, orderly, runs: FLOOR_RUNS, say });
  }

  async #once(fault: Fault): Promise<Run> {
    const all = this.all;
    const owner = await this.#ready();
    this.prober.forget();
    this.#disk.take();
    await fault.inject(all, owner);
    if (fault.moves) {
      await this.prober.waitFor((a) => a.epoch > owner.epoch, STEADY_ANSWERS, 'a new owner');
    } else {
      await this.#settle(400);
      await this.prober.waitFor(() => true, STEADY_ANSWERS, 'the client is answered');
    }
    await fault.aftermath?.(all, owner);
    await this.#settle(fault.aftermath === undefined ? 200 : 1_000);
    const longestSyncMs = rounded(this.#disk.take());
    const answers = [...this.prober.answers];
    this.#counted = answers.length;
    const next = fault.moves ? await all.served({ not: owner.id, after: owner.epoch }) : owner;
    if (fault.keepsEpoch && (await all.served()).epoch !== owner.epoch)
      throw new Error(`a false failover from epoch ${owner.epoch}`);
    if (fault.unnoticed) checkAllAnswered(answers);
    const told = fault.moves ? await this.#timeline(next) : undefined;
    await fault.repair(all, owner);
    const { phasesMs = {}, timings = [], evidence = '' } = told ?? {};
    return {
      outageMs: rounded(longestSilenceMs(answers)),
      dualAnswersMs: rounded(dualAnswersMs(answers)),
      longestSyncMs,
      from: owner.node,
      to: next.node,
      phasesMs,
      timings,
      evidence,
    };
  }

  /** Everything hears everything, and the group has been answered for a while. */
  async #ready(): Promise<Owner> {
    await this.all.whole();
    await this.all.cluster.settled();
    await this.all.waitForStatus(
      1,
      ({ groups }) => groups.every(({ served }) => served),
      'all groups are served',
    );
    const owner = await this.all.served();
    await this.#settle(500);
    await this.prober.waitFor(() => true, STEADY_ANSWERS, 'the client is answered');
    const calm = longestSilenceMs(this.prober.answers.slice(Math.max(0, this.#counted - 1)));
    if (calm > CALM_MS) {
      const why = (await this.#timeline(owner))?.evidence ?? 'unknown';
      this.#options.say(
        `BETWEEN TWO RUNS nobody answered for ${calm.toFixed(0)} ms; epoch ${owner.epoch} on ${owner.node}: ${why}`,
      );
      this.#keep('between-two-runs', { calm, owner });
    }
    return owner;
  }

  /** A measurement lasts as long as it lasts: nothing is synchronised by this. */
  #settle(ms: number): Promise<void> {
    return pause(ms);
  }

  async #timeline(next: Owner): Promise<Timeline | undefined> {
    const all = await this.all.timelines(next.id);
    return all.find(({ epoch }) => epoch === next.epoch);
  }

  /** Numbers that were acknowledged and are not there. */
  async lost(): Promise<number> {
    const acknowledged = [...this.prober.acknowledged];
    const { client } = this.#options.lab;
    const ask = `exec 3<>/dev/tcp/${FLOATING_IP}/${LEDGER_PORT}; echo list >&3; cat <&3`;
    const list = await until(
      async () =>
        (await client.run(['bash', '--norc', '-c', ask], 5_000).catch(() => '')) || undefined,
      { what: 'the application lists what it keeps', limitMs: 60_000 },
    );
    const kept = new Set(list.split('\n'));
    return acknowledged.filter((number) => !kept.has(String(number))).length;
  }
}

type Programs = { readonly answerer: string; readonly prober: string };

/** Into the share of every node, where the client reaches them as well. */
async function build(lab: Lab): Promise<Programs> {
  const here = import.meta.dirname;
  const strict = ['-O2', '-Wall', '-Wextra', '-Werror'] as const;
  const prober = join(lab.directory, 'prober');
  await runProgram(['gcc', ...strict, '-o', prober, join(here, 'prober.c')]);
  for (const { share } of lab.nodes) {
    const answerer = join(share, 'answerer');
    await runProgram(['gcc', ...strict, '-static', '-o', answerer, join(here, 'answerer.c')]);
  }
  return { answerer: '/lab/answerer', prober };
}

function checkAllAnswered(answers: readonly Answer[]): void {
  const missing = missingAnswers(answers);
  const silenceMs = Math.round(longestSilenceMs(answers));
  if (missing > 0 || silenceMs > CALM_MS)
    throw new Error(`${missing} answers are missing, and the longest silence was ${silenceMs} ms`);
}

function asText({ outageMs, phasesMs, dualAnswersMs: dualMs, longestSyncMs }: Run): string {
  const phases = Object.entries(phasesMs).map(([name, ms]) => `${name} ${Math.round(ms)}`);
  const dual = dualMs === 0 ? '' : `, TWO ANSWERED for ${dualMs} ms`;
  const disk = longestSyncMs < SLOW_SYNC_MS ? '' : `, a sync took ${longestSyncMs.toFixed(0)} ms`;
  return `${outageMs.toFixed(0)} ms (${phases.join(', ')})${dual}${disk}`;
}

function rounded(ms: number): number {
  return Math.round(ms * 10) / 10;
}
