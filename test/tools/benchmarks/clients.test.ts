/** The command line and the last line of the benchmark `clients`. */
import { expect, it } from 'vitest';
import { backAtMs, usualRate } from '../../../benchmarks/clients/load.ts';
import { readOptions } from '../../../benchmarks/clients/options.ts';
import {
  compared,
  lastLine,
  type Run,
  type ServiceRuns,
} from '../../../benchmarks/clients/summary.ts';

const run = (outageMs: number, more: Partial<Run> = {}): Run => ({
  outageMs,
  connections: 7,
  hung: 0,
  connects: 5,
  failedConnects: 0,
  interruptedConnects: 0,
  errors: [],
  acknowledged: 100,
  lost: 0,
  ...more,
});
const service = (runs: ServiceRuns['runs'], more: Partial<ServiceRuns> = {}): ServiceRuns => ({
  service: 'postgresql',
  recoveryTime: '3s',
  idleNode: null,
  runs,
  failed: null,
  ...more,
});
const TOY = {
  outagesMs: { 'power-loss': [900, 300, 280], move: [200], 'open-files': [330] },
  failed: null,
};

it('each ratio compares medians with the toy at the same fault, and `idle` is the worse of two', () => {
  const runs = {
    'idle-power-loss': [run(450), run(9_000), run(440)],
    'many-files': [run(600)],
    'loaded-move': [run(700)],
    'loaded-power-loss': [run(2_700)],
  };
  expect(lastLine([service(runs)], TOY)).toMatchObject({
    complete: true,
    ratios: { idle: 2, loadedMove: 3.5, loadedPowerLoss: 9, openFiles: 1.1 },
  });
});

it('the counts are sums, but the failed connects of a loaded power loss stay in their run', () => {
  const bad = [run(500, { hung: 1, failedConnects: 2, lost: 3 })];
  const runs = { 'idle-move': bad, 'many-files': bad, 'loaded-power-loss': bad };
  const line = lastLine([service(runs)], TOY);
  expect(line).toMatchObject({ hung: 3, failedConnects: 4, lost: 9 });
  expect(line.services[0]?.scenarios.map((scenario) => scenario.runs)).toEqual([bad, bad, bad]);
});

it('the top of the line is about the first service alone', () => {
  const redis = service({ 'idle-move': [run(1, { lost: 1 })] }, { service: 'redis' });
  const line = lastLine([service({ 'idle-move': [run(1)] }), redis], TOY);
  expect([line.service, line.lost, line.services[1]?.lost]).toEqual(['postgresql', 0, 1]);
});

it('what was not measured is null, and a failure makes the result incomplete', () => {
  const ratios = { idle: null, loadedMove: null, loadedPowerLoss: null };
  expect(lastLine([service({}, { failed: 'no cluster' })], TOY)).toMatchObject({
    complete: false,
    hung: null,
    failedConnects: null,
    lost: null,
    ratios,
  });
  const noToy = { outagesMs: {}, failed: 'no cluster' };
  expect(lastLine([service({ 'many-files': [run(1)] })], noToy)).toMatchObject({
    complete: false,
    ratios: { ...ratios, openFiles: null },
  });
});

it('against another commit, each key compares the medians of its own figure', () => {
  const own = {
    'loaded-move': [run(400), run(9_000), run(300)],
    'warm-up': [run(1, { throughputBackMs: 5_000 })],
    'virtual-power-loss': [run(1_500)],
  };
  const other = { 'loaded-move': [run(800)], 'warm-up': [run(1, { throughputBackMs: 20_000 })] };
  expect(compared(service(own), service(other))).toMatchObject({
    loadedMove: 0.5,
    warmUp: 0.25,
    virtualPowerLoss: null,
    loadedPowerLoss: null,
    untunedPowerLoss: null,
  });
});

it('--against measures PostgreSQL five times, in the scenarios that it compares', () => {
  const { against, runs, scenarios } = readOptions(['--against', 'abc']);
  expect([against?.commit, against?.service.workload.name, runs]).toEqual(['abc', 'postgresql', 5]);
  expect(scenarios).toHaveLength(5);
  expect(() => readOptions(['--against=abc', '--service=redis,mariadb'])).toThrow('one service');
});

it('the throughput is back with the first second that has 90 % of the warm rate', () => {
  const rates = (...all: number[]) => all.map((perSecond, atMs) => ({ atMs, perSecond }));
  const usual = usualRate(rates(10, 20, 30, 100, 100, 140));
  expect(usual).toBe(100);
  expect([backAtMs(rates(5, 89, 90, 200), usual), backAtMs(rates(89), usual)]).toEqual([2, null]);
});

it('PostgreSQL comes first, in whichever order the services are named', () => {
  const names = (...args: string[]) =>
    readOptions(args).services.map((service) => service.workload.name);
  expect(names('--json')).toEqual(['postgresql', 'mariadb', 'redis']);
  expect(names('--service', 'redis,postgresql')).toEqual(['postgresql', 'redis']);
});

it.each([
  ['--service=oracle', '"oracle" is none of postgresql, mariadb, redis'],
  ['--scenario=', '"" is none of idle-power-loss'],
  ['--runs=0', '--runs needs a whole number'],
  ['--load-seconds=1min', '--load-seconds needs a whole number'],
  ['--recovery-time=3', 'no duration with a unit'],
  ['--fast', "Unknown option '--fast'"],
])('%s is refused with its cause', (argument, cause) => {
  expect(() => readOptions([argument])).toThrow(cause);
});
