/** A made-up machine for the storage layers. Its programs only change a list of maps, and its clock never waits. */
import { basename } from 'node:path';
import type { Parameter, ResourceDefinition } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Completion } from '../../../src/linux/process/run.ts';
import { adopt } from '../../../src/resources/adopt.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import type { StackOptions } from '../../../src/resources/storage/devices.ts';
import type { StackHost } from '../../../src/resources/storage/host.ts';
import { layerAgents } from '../../../src/resources/storage/prepare.ts';
import { contextOf, deviceOf, resource } from '../support/definitions.ts';

export const named = (name: string, type: string, parameters: Record<string, Parameter>) =>
  resource(type, parameters, { name });

export const DISK_A = named('a', 'disk', { device: '/dev/sda' });
export const DISK_B = named('b', 'disk', { device: '/dev/sdb' });

type Program = (argv: readonly string[]) => Partial<Completion> | undefined;
type Verb = 'preflight' | 'start' | 'monitor' | 'stop' | 'kill';

export class Host {
  /** By name. A map without `disks` has lost them. */
  readonly maps = new Map<string, { readonly disks: readonly string[]; readonly uuid: string }>();
  /** Each command in order, with its input after a `<`. A look at the size of a device is `rescan DEVICE`. */
  readonly calls: string[] = [];
  readonly notInstalled = new Set<string>();
  readonly absentModules = new Set<string>();
  /** Each module that was asked for, in order. */
  readonly askedModules: string[] = [];
  /** The kernel's own devices, by disk. */
  readonly partitions: Record<string, readonly string[]> = {};
  /** The first block of each device. */
  readonly labels: Record<string, string> = {};
  nowMs = 0;
  readonly #resources: readonly ResourceDefinition[];
  readonly #programs: (readonly [RegExp, Program])[] = [];

  constructor(...resources: readonly ResourceDefinition[]) {
    this.#resources = resources;
    this.on(/^dmsetup remove/, (argv) => void this.maps.delete(argv.at(-1) ?? ''));
  }

  map(name: string, disks: readonly string[], uuid = ''): undefined {
    this.maps.set(name, { disks, uuid });
  }

  /** The latest program that matches a command answers it. Any other command succeeds silently. */
  on(command: RegExp, program: Program | Partial<Completion>): this {
    this.#programs.unshift([command, typeof program === 'function' ? program : () => program]);
    return this;
  }

  act(verb: Verb, name: string): Promise<Outcome> {
    const { agent, definition } = this.#find(name);
    return agent[verb](definition, this.context);
  }

  adopt(name: string): Promise<Outcome> {
    const { agent, definition } = this.#find(name);
    return adopt(agent, definition, this.context, null);
  }

  teardown(name: string) {
    const { agent, definition } = this.#find(name);
    return agent.teardown(definition, this.context);
  }

  get context() {
    return contextOf({ resources: this.#resources });
  }

  get options(): StackOptions {
    const after = async (delayMs: number) => {
      this.nowMs += delayMs;
    };
    return { clock: { now: () => this.nowMs, after }, deviceOf, host: this.#port };
  }

  /** Here the kernel's name of a map is its own name. */
  get #port(): StackHost {
    return {
      allMaps: () => [...this.maps.keys()].map((name) => ({ name, device: name })),
      uuidOf: (device) => this.maps.get(device)?.uuid ?? '',
      disksBelow: (device) => this.maps.get(device)?.disks ?? [],
      kernelNamesOf: async (disks) =>
        new Set(disks.flatMap((path) => this.maps.get(basename(path))?.disks ?? basename(path))),
      pathOfMap: ({ name }) => `/dev/mapper/${name}`,
      describeHolders: async (devices) => devices.map((device) => `${device} (used by /srv)`),
      isInstalled: async (program) => !this.notInstalled.has(program),
      missingModule: async (modules) => {
        this.askedModules.push(...modules);
        return modules.find((module) => this.absentModules.has(module)) ?? null;
      },
      kernelName: (path) => basename(path),
      partitions: (disk) => this.partitions[disk] ?? [],
      knownDisks: async () =>
        new Map(['a', 'b', 'c'].map((letter) => [`naa.${letter}`, [`sd${letter}`]])),
      readBlock: async (path) => Buffer.from(this.labels[path] ?? ''),
      mountOf: async (_, directory) => ({ type: 'xfs', directory, bytes: 0 }),
      refreshCapacity: async (device) => void this.calls.push(`rescan ${device}`),
      run: async (argv, { input }) => {
        const command = argv.join(' ');
        this.calls.push(input ? `${command} < ${input}` : command);
        // Each command takes time, so that a loop of commands reaches its deadline.
        this.nowMs += 1;
        const [, program] = this.#programs.find(([pattern]) => pattern.test(command)) ?? [];
        return { status: 0, stdout: '', stderr: '', ...program?.(argv) };
      },
    };
  }

  #find(name: string) {
    const definition = assertDefined(
      this.#resources.find((candidate) => candidate.name === name),
      name,
    );
    const agent = assertDefined(new Map(layerAgents(this.options)).get(definition.type), name);
    return { agent, definition };
  }
}
