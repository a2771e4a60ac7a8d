/**
 * Finds an OCF agent on this node, and runs the actions that start nothing: meta-data and monitor.
 *
 * `heartbeat:IPaddr2` names an agent below OCF_ROOT. A name without a colon is a program in the agents directory.
 *
 * Reference: OCF Resource Agent API 1.1, "Locating resource agents".
 */

import { join } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { hideValues } from '../../../lib/secrets.ts';
import { access, constants, mkdir, stat } from '../../../linux/files.ts';
import { exposedPart } from '../../../linux/host/trusted-path.ts';
import { type Completion, run } from '../../../linux/process/run.ts';
import { OCF_SCRATCH, type OcfCall, ocfEnvironment } from './environment.ts';
import { type OcfMetaData, parseMetaData } from './meta-data.ts';

export type OcfPlaces = {
  /** OCF_ROOT. */
  readonly root: string;
  readonly agentsDirectory: string;
};

export const OCF_PLACES: OcfPlaces = {
  root: '/usr/lib/ocf',
  agentsDirectory: '/etc/holdfast/agents',
};

const META_DATA_TIMEOUT_MS = 5_000;

export class OcfProgram {
  readonly path: string;
  readonly provider: string;
  readonly type: string;
  readonly #root: string;
  readonly #isOwn: boolean;
  /** Cached until the file changes. */
  #known: { readonly changedMs: number; readonly metaData: OcfMetaData } | null = null;

  constructor(name: string, { root, agentsDirectory }: OcfPlaces) {
    const parts = name.split(':');
    const [provider = '', type = ''] = parts.length === 1 ? ['holdfast', name] : parts.slice(-2);
    this.#root = root;
    this.#isOwn = parts.length === 1;
    this.provider = provider;
    this.type = type;
    this.path = this.#isOwn
      ? join(agentsDirectory, type)
      : join(root, 'resource.d', provider, type);
  }

  environment(call: Omit<OcfCall, 'root' | 'provider' | 'type'>): Readonly<Record<string, string>> {
    return ocfEnvironment({ root: this.#root, provider: this.provider, type: this.type, ...call });
  }

  /** @throws HoldfastError OCF_AGENT_MISSING, AGENT_NOT_TRUSTED, OCF_META_DATA_GARBLED; as `run` does. */
  async metaData(signal: AbortSignal): Promise<OcfMetaData> {
    const changedMs = await this.#check();
    if (this.#known?.changedMs === changedMs) return this.#known.metaData;
    const call = { instance: this.type, node: '', parameters: {}, timeoutMs: META_DATA_TIMEOUT_MS };
    const { stdout } = await this.call({ ...call, action: 'meta-data' }, signal);
    const metaData = parseMetaData(stdout);
    this.#known = { changedMs, metaData };
    return metaData;
  }

  /** Runs the agent outside the resource's cgroup. */
  async call(
    call: Omit<OcfCall, 'root' | 'provider' | 'type'>,
    signal: AbortSignal,
  ): Promise<Completion> {
    await mkdir(OCF_SCRATCH, { recursive: true });
    const environment = this.environment(call);
    const { timeoutMs, action } = call;
    const keep = action === 'meta-data' ? 'all' : 'end';
    const ended = await run([this.path, action], { signal, timeoutMs, environment, keep });
    return { ...ended, stderr: hideValues(ended.stderr, environment) };
  }

  async #check(): Promise<number> {
    const context = { agent: `${this.provider}:${this.type}`, path: this.path };
    try {
      await access(this.path, constants.X_OK);
    } catch (cause) {
      throw new HoldfastError('OCF_AGENT_MISSING', context, { cause });
    }
    if (this.#isOwn) await refuseForeignOwners(this.path);
    return (await stat(this.path)).mtimeMs;
  }
}

/**
 * An agent runs with the daemon's rights. So no other user may write its file or a directory on the way to it.
 *
 * @throws HoldfastError AGENT_NOT_TRUSTED
 */
export async function refuseForeignOwners(path: string): Promise<void> {
  const place = await exposedPart(path);
  if (place !== null) throw new HoldfastError('AGENT_NOT_TRUSTED', { place });
}
