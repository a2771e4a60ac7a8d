/** The demo's cluster, with what the end-to-end tests need besides: more nodes, other programs and raw requests. */
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Timeouts } from '../../../src/cluster/timing.ts';
import {
  BRISK_TIMEOUTS,
  configIn,
  diskResource,
  type EmbeddedConfig,
  freeAddresses,
  GROUP,
  ledgerGroup,
  NODES,
  variablesOf,
  writeConfig,
} from '../../../src/demo/cluster/embedded-config.ts';
import { ASK_LIMIT_MS, LocalCluster } from '../../../src/demo/cluster/local-cluster.ts';
import { HOLDFAST } from '../../../src/demo/programs.ts';

export { HOLDFAST };

const LATER_NODES = ['node4', 'node5', 'node6', 'node7', 'node8'];
const IDLE = [process.execPath, '-e', 'setInterval(() => undefined, 60_000)'];

export type EmbeddedOptions = {
  readonly timeouts?: Timeouts;
  readonly clusterId?: string;
  /** The group holds only the disk and an idle program. So a node that joins later can take it too. */
  readonly growing?: boolean;
};

function idleGroup(config: EmbeddedConfig): object {
  const environment = variablesOf(config.directory);
  const idle = { name: 'idle', type: 'application', needs: ['disk'], command: IDLE, environment };
  return { name: GROUP, resources: [diskResource(config), idle] };
}

export class EmbeddedCluster extends LocalCluster {
  /** These nodes run with the founders' file. Every other node has the file that `join` or `init` wrote. */
  readonly sharingFile = new Set<string>(NODES);
  /** Words before the command of a node's daemon, such as `nsenter`. */
  readonly prefixes = new Map<string, readonly string[]>();

  /** Nothing runs yet. All files will lie in `directory`. The configuration has addresses for node4 to node8 too. */
  static async lay(
    directory: string,
    {
      timeouts = BRISK_TIMEOUTS,
      growing,
      clusterId = `embedded-${process.pid}`,
    }: EmbeddedOptions = {},
  ): Promise<EmbeddedCluster> {
    const config = configIn(directory, clusterId);
    await writeConfig(config, { timeouts, group: (growing ? idleGroup : ledgerGroup)(config) });
    const addresses = { ...config.addresses, ...freeAddresses(LATER_NODES) };
    return new EmbeddedCluster({ ...config, addresses });
  }

  /** `program` is another release, or the bundled one. */
  async start(program = HOLDFAST): Promise<void> {
    await this.startSan();
    for (const node of NODES) this.startDaemon(node, program);
  }

  override fileOf(node: string): string {
    return this.sharingFile.has(node) ? this.config.path : join(this.directory, `${node}.yaml`);
  }

  protected override nodeCommandOf(node: string): readonly string[] {
    return [...(this.prefixes.get(node) ?? []), process.execPath];
  }

  /** The options that give `join` or `init` the addresses of this node. */
  addressWords(node: string): readonly string[] {
    const addresses = Object.entries(this.config.addresses[node] ?? {});
    return addresses.flatMap(([over, address]) => ['--address', `${over}=${address}`]);
  }

  /** The data of an answer on the operator socket; undefined when there is none. */
  ask<T>(node: string, path: string): Promise<T | undefined> {
    const socketPath = this.config.socketOf(node);
    return new Promise((resolve) => {
      const asked = request({ socketPath, path, timeout: ASK_LIMIT_MS }, (response) => {
        const good = response.statusCode === 200;
        text(response).then(
          (body) => resolve(good ? (JSON.parse(body) as { readonly data: T }).data : undefined),
          () => resolve(undefined),
        );
      });
      asked.on('timeout', () => asked.destroy());
      asked.on('error', () => resolve(undefined));
      asked.end();
    });
  }

  logOf(node: string): string {
    return readFileSync(join(this.directory, `${node}.log`), 'utf8');
  }
}
