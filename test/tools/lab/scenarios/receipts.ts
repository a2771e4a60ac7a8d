/**
 * The owner loses its power in the middle of real work: an application of Debian's, whose clients keep a
 * receipt of all that it acknowledged. Another node takes over disk, mount, address and application, and
 * holds what every receipt stands for.
 */
import { FailoverLab, type FailoverLabOptions, type Owner } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import { FLOATING_IP } from '../lab-config.ts';
import { observe, violations } from '../observer.ts';
import type { Report, Scenario, ScenarioReport } from '../scenario.ts';

/** Receipts of the first owner: fewer prove little, more take a guest minutes. */
const ENOUGH = 100;
const WORK_LIMIT_MS = 180_000;
/** A guest starts a database or a mail server ten times slower than its host. */
const PATIENCE_MS = 300_000;

/** The people who use the application. */
export type Customers = {
  /** They begin to work. */
  begin(): void;
  /** How many receipts they have been given. */
  receipts(): Promise<number>;
  /** The application does something new for somebody, and says so. */
  isServed(): Promise<boolean>;
  /** They go home. */
  end(): void;
  /** Receipts for which there is nothing where the group is served now. */
  missing(
    served: () => Promise<Owner>,
  ): Promise<{ readonly of: number; readonly missing: readonly string[] }>;
  /** What the application itself must be able to say of its data; rejects when it cannot. */
  check?(): Promise<void>;
};

export type Shop = Pick<FailoverLabOptions, 'application' | 'mount'> & {
  /** Puts the application's data onto the LUN. */
  readonly prepare: () => Promise<void>;
  readonly customers: Customers;
  readonly close?: () => void;
};

export function receiptsScenario(
  facts: Pick<Scenario, 'name' | 'about' | 'sabotages' | 'lab'>,
  open: (context: Parameters<Scenario['run']>[0]) => Shop,
): Scenario {
  return {
    ...facts,
    run: async (context) => {
      const { lab, report } = context;
      const { customers, close, ...shop } = open(context);
      try {
        const all = await report.time('form', () =>
          FailoverLab.start({
            ...{ lab, ...shop, clients: false, formLimitMs: PATIENCE_MS },
            say: (line) => report.say(line),
          }),
        );
        return await powerLoss(all, customers, report);
      } finally {
        close?.();
      }
    },
  };
}

async function powerLoss(
  all: FailoverLab,
  customers: Customers,
  report: Report,
): Promise<ScenarioReport> {
  const owner = await all.served();
  customers.begin();
  await until(async () => (await customers.receipts()) >= ENOUGH, {
    what: `${ENOUGH} receipts`,
    limitMs: WORK_LIMIT_MS,
    intervalMs: 250,
  });
  report.say(`power loss of ${owner.node}, epoch ${owner.epoch}, under load`);
  const cutMs = performance.now();
  await all.lab.guest(owner.id).powerOff();
  const next = await all.served({ not: owner.id, after: owner.epoch, limitMs: PATIENCE_MS });
  await until(
    () => customers.isServed(),
    { what: 'customers are served again', limitMs: PATIENCE_MS, intervalMs: 100 },
    () => all.cluster.logTails,
  );
  report.measure('outageMs', performance.now() - cutMs);
  customers.end();
  await holdsAll(all, owner, report);
  const { of, missing } = await customers.missing(() =>
    all.served({ not: owner.id, after: owner.epoch }),
  );
  report.measure('acknowledged', of);
  report.measure('lost', missing.length);
  report.check(
    'everything that was acknowledged is there',
    of >= ENOUGH && missing.length === 0,
    `${of} acknowledged, ${missing.length} lost ${missing.slice(0, 5).join(', ')}`,
  );
  const wrong = await (customers.check?.() ?? Promise.resolve()).then(
    () => '',
    (error: unknown) => String(error),
  );
  report.check('the data agrees with itself', wrong === '', wrong);
  await all.cluster.bootAgain(owner.id);
  await all.whole();
  const still = await all.served();
  // Nobody asked for it: a machine that was starved for longer than the detection time.
  if (still.epoch !== next.epoch) report.measure('movesUnasked', still.epoch - next.epoch);
  report.check('the node that came back takes nothing', still.id !== owner.id, still.node);
  return report.done();
}

/**
 * Disk, mount and address are where the daemons say, by the target and by the machines' own kernels. A machine
 * under work may be too slow for one look, or be given up for another one meanwhile: whoever serves is asked.
 */
async function holdsAll(all: FailoverLab, lost: Owner, report: Report): Promise<void> {
  const wrong = new Set<string>();
  let last = '';
  const holder = await until(
    async () => {
      const owner = await all.served({ not: lost.id, after: lost.epoch });
      const { reservations, guests } = await observe(all.lab, 1);
      for (const one of violations({ at: 0, reservations, guests })) wrong.add(one);
      const there = guests.find(({ guest }) => guest === owner.id);
      const disk = reservations[0]?.holder;
      last = JSON.stringify({ owner, disk, ...there });
      const mounted = there?.mounts.some(({ writable }) => writable) === true;
      return disk === owner.id && mounted && there.floating.includes(FLOATING_IP) && owner;
    },
    { what: 'one node holds everything', limitMs: WORK_LIMIT_MS, intervalMs: 500 },
  ).catch(() => null);
  report.check('the node that serves holds disk, mount and address', holder !== null, last);
  report.check('and nobody else does', wrong.size === 0, [...wrong].join('; '));
}
