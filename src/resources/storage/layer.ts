/**
 * What `partition`, `volume-group` and `luks` share. Each of them makes maps of the device mapper on fenced disks.
 * The agents keep no state: they ask the kernel. README.md in this folder says why an old map never writes again.
 */

import { cleanLine } from '../../lib/clean-text.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { LONGEST_PROGRAM_MESSAGE } from '../../lib/shortened.ts';
import { ownMapName } from '../../linux/disk/map-names.ts';
import { type LayerMaps, mapsOf, mapsOn, removeMapsLazily } from '../../linux/disk/maps.ts';
import type { Teardown } from '../../linux/teardown.ts';
import { OK, type Outcome } from '../agent.ts';
import { type Action, BaseAgent } from '../base-agent.ts';
import { failed, notRunning, outcomeOf } from '../outcome.ts';
import type { ParameterSchema } from '../parameters.ts';
import { deviceAt, type Place, type StackOptions, sharedDisks } from './devices.ts';
import { LINUX, type StackHost } from './host.ts';
import { ModuleCheck } from './module-check.ts';
import { allowPause } from './pause-allowance.ts';

/** udev opens each device for a moment after a change, so a removal may need another attempt. */
const AGAIN_MS: Millis = 100;
/** The share of a timeout after which a stop gives up, and a monitor stops waiting for the disk. */
const TIMEOUT = 0.7;

export type Limit = { readonly signal: AbortSignal; readonly timeoutMs: Millis };
type Planned<S extends ParameterSchema> = Omit<Action<S>, 'signal'>;

export abstract class LayerAgent<S extends ParameterSchema> extends BaseAgent<S> {
  readonly #options: StackOptions;
  readonly #moduleCheck: ModuleCheck;
  protected readonly host: StackHost;
  /** The programs that the layer runs, beside dmsetup. */
  protected abstract readonly programs: readonly string[];
  /** The kernel modules that the layer may need, beside dm_mod. */
  protected readonly modules: readonly string[] = [];
  /** The code for maps that exist on a node that does not run the layer. */
  protected readonly leftOver: ProblemCode = 'MAPPING_LEFT_OVER';

  constructor(options: StackOptions) {
    super();
    this.#options = options;
    this.host = options.host ?? LINUX;
    this.#moduleCheck = new ModuleCheck(this.host);
  }

  protected abstract placesOf(action: Planned<S>): readonly Place[];
  /** Makes the maps, unless they exist. */
  protected abstract open(action: Action<S>, limit: Limit): Promise<void>;
  /** Throws if the disk has changed so that the next start would fail. */
  protected inspect?(action: Action<S>, limit: Limit): Promise<unknown>;

  protected stemOf({ group, name }: Planned<S>): string {
    return ownMapName(group, name);
  }

  protected async closeCommand(action: Action<S>): Promise<readonly string[]> {
    return ['dmsetup', 'remove', this.stemOf(action)];
  }

  protected isOpen(action: Action<S>): boolean {
    return mapsOf(this.stemOf(action), this.host).length > 0;
  }

  protected deviceAt(place: Place, action: Action<S>): Promise<string> {
    return deviceAt(place, action, this.#options);
  }

  protected async checkTools(_action: Action<S>): Promise<void> {
    for (const program of ['dmsetup', ...this.programs]) await mustHave(this.host, program);
  }

  protected async onPreflight(action: Action<S>): Promise<Outcome> {
    const maps = mapsOf(this.stemOf(action), this.host).map(({ name }) => name);
    if (maps.length > 0) throw new HoldfastError(this.leftOver, { maps: maps.join(' ') });
    await this.checkTools(action);
    return this.#moduleCheck.glance(['dm_mod', ...this.modules], this.#options.clock.now());
  }

  protected async onStart(action: Action<S>): Promise<Outcome> {
    const limit = { signal: action.signal, timeoutMs: allowPause(action) };
    await this.#refuseOldMaps(action);
    for (const place of this.placesOf(action)) {
      await this.host.refreshCapacity(await this.deviceAt(place, action), limit);
    }
    await this.open(action, limit);
    return OK;
  }

  /** It does not start again: a start fails for a degraded layer, and no node could serve the group afterwards. */
  protected override async onAdopt(action: Action<S>): Promise<Outcome> {
    await this.#refuseOldMaps(action);
    return await this.onMonitor(action);
  }

  /** Succeeds only when the kernel has no such map any more. */
  protected async onStop(action: Action<S>): Promise<Outcome> {
    const { clock } = this.#options;
    const { signal, stopTimeoutMs: timeoutMs } = action;
    const untilMs = clock.now() + timeoutMs * TIMEOUT;
    for (let refusal: string | null = null; ;) {
      const left = await mapsOn(this.#layerOf(action), this.host);
      if (left.length === 0) return OK;
      if (clock.now() >= untilMs) {
        const maps = await this.host.describeHolders(left.map(({ device }) => device));
        return failed('MAPPING_BUSY', `still active: ${maps.join(', ')}. ${refusal}`);
      }
      if (refusal !== null) await clock.after(AGAIN_MS, signal);
      const argv = await this.closeCommand(action);
      refusal = oneLine((await this.host.run(argv, { signal, timeoutMs })).stderr);
    }
  }

  protected override async onKill(action: Action<S>): Promise<Outcome> {
    const { signal, stopTimeoutMs: timeoutMs } = action;
    await removeMapsLazily(this.#layerOf(action), { signal, timeoutMs }, this.host);
    return OK;
  }

  /** A changed disk is only "degraded", because no other node could start the group. */
  protected async onMonitor(action: Action<S>): Promise<Outcome> {
    if (!this.isOpen(action)) return notRunning(`${this.stemOf(action)} is not active`);
    const limit = { signal: action.signal, timeoutMs: action.monitorTimeoutMs * TIMEOUT };
    const outcome = await outcomeOf(async () => void (await this.inspect?.(action, limit)));
    return outcome.status === 0 ? OK : { ...outcome, status: 190 };
  }

  protected onTeardown(action: Planned<S>): readonly Teardown[] {
    return [{ kind: 'remove-maps', ...this.#layerOf(action) }];
  }

  /** A map on the fenced disks is newer than the idle proof. Any other map must not be pointed at them. */
  async #refuseOldMaps(action: Action<S>): Promise<void> {
    const { stem, disks } = this.#layerOf(action);
    for (const { name, device } of mapsOf(stem, this.host)) {
      const fenced = await this.host.kernelNamesOf(disks);
      if (this.host.disksBelow(device).some((disk) => fenced.has(disk))) continue;
      throw new HoldfastError(this.leftOver, { maps: name });
    }
  }

  #layerOf(action: Planned<S>): LayerMaps {
    const names = this.placesOf(action).map(({ disk }) => disk);
    return { stem: this.stemOf(action), disks: sharedDisks(names, action) };
  }
}

/** @throws HoldfastError COMMAND_NOT_FOUND */
export async function mustHave(host: StackHost, program: string): Promise<void> {
  if (!(await host.isInstalled(program))) throw new HoldfastError('COMMAND_NOT_FOUND', { program });
}

/** Returns what the command prints. @throws HoldfastError `code` if the command fails */
export async function mustRun(
  host: StackHost,
  code: ProblemCode,
  argv: readonly string[],
  options: Limit & { readonly input?: string },
): Promise<string> {
  const { status, stdout, stderr } = await host.run(argv, options);
  if (status === 0) return stdout;
  throw new HoldfastError(code, { command: argv.join(' '), detail: oneLine(stderr) });
}

export function oneLine(output: string): string {
  return cleanLine(output, LONGEST_PROGRAM_MESSAGE);
}
