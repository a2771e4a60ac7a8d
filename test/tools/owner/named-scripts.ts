/** Short scripts that are written by hand. `findings.test.ts` and `controls.test.ts` play them. */
import type { Extra, Mistake } from './resources.ts';
import type { Script, Strike } from './script.ts';

function strike(fault: Strike['fault'], more: Partial<Strike> = {}): Strike {
  const usual = { resource: 'app', mistake: null, lastsMs: 15_000, afterSteps: null } as const;
  return { fault, ...usual, afterMs: 20_000, ...more };
}

function script(extras: readonly Extra[], ...strikes: Strike[]): Script {
  return { seed: 1, hasDisk: true, hasPowerFence: false, isBearable: false, extras, strikes };
}

function bearable(extras: readonly Extra[], ...strikes: Strike[]): Script {
  return { ...script(extras, ...strikes), isBearable: true };
}

function addition(resource: Extra, mistake: Mistake | null = null): Strike {
  return strike('added-or-removed', { resource, mistake });
}

const removal = (resource: Extra) => strike('added-or-removed', { resource });

export const SCRIPTS = {
  'a blackout beside a missing program': bearable(
    [],
    addition('exporter', 'missing-program'),
    strike('blackout'),
  ),
  'a blackout beside a wrong stop': bearable(
    [],
    addition('exporter', 'wrong-stop'),
    strike('blackout'),
  ),
  'an edit after the removal of a missing program': script(
    [],
    addition('exporter', 'missing-program'),
    removal('exporter'),
    addition('second'),
  ),
  'an edit after the removal of a wrong stop': script(
    [],
    addition('exporter', 'wrong-stop'),
    removal('exporter'),
    addition('second'),
  ),
  'a power loss after a failed addition': script(
    [],
    addition('sidecar', 'unknown-user'),
    strike('power-loss'),
  ),
  'a power loss right after an upgrade': script(
    [],
    strike('changed'),
    strike('power-loss', { afterMs: 4_900 }),
  ),
  'an upgrade with a mistaken addition': script([], strike('changed'), {
    ...addition('sidecar', 'wrong-command'),
    afterMs: 4_900,
  }),
  'a blackout beside an optional resource without the disk': bearable(
    ['mailer'],
    strike('blackout', { lastsMs: 25_000 }),
  ),
  'an optional resource ends': bearable(['exporter'], strike('ends', { resource: 'exporter' })),
  'a stop below an optional resource that hangs': script(
    ['exporter'],
    strike('stop-hangs', { resource: 'exporter' }),
    strike('group-stopped', { afterMs: 0 }),
  ),
  'a restart below an unkillable optional resource': script(
    ['exporter'],
    strike('unkillable', { resource: 'exporter', lastsMs: null }),
    strike('ends'),
  ),
} satisfies Record<string, Script>;

export type ScriptName = keyof typeof SCRIPTS;
