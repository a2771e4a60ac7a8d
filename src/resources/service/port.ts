/**
 * Port: a server that Holdfast knows, such as PostgreSQL. It says how to set up, run and probe the program.
 * `service-agent.ts` supervises it like any application.
 */
import type { Parameter } from '../../cluster/definition.ts';
import type { Outcome } from '../agent.ts';
import type { Call, ProbeOptions } from '../programs/readiness.ts';
import type { Setup } from './setup.ts';

/** Where a service runs. No value needs quotes in a file of settings. */
export type Site = {
  readonly group: string;
  /** Its data and settings, on the shared disk. */
  readonly directory: string;
  /** A directory of the owner for sockets and PID files. A reboot empties it. */
  readonly run: string;
  /** The floating addresses that it needs: with prefix length, without it, and as `host:port`. */
  readonly addresses: readonly string[];
  readonly ips: readonly string[];
  readonly endpoints: readonly string[];
  readonly port: number;
};

export type Service = {
  /** A node that lacks one of these programs is ineligible. */
  programs(): Promise<readonly string[]>;
  /** The parameters of its `application`. */
  application(site: Site): Readonly<Record<string, Parameter>>;
  /** Runs before each start. @throws HoldfastError */
  setUp(site: Site, setup: Setup): Promise<void>;
  /** Replaces the parameter `readiness`. */
  probe(site: Site, call: Call, bound: ProbeOptions): Promise<Outcome>;
};

/** A command that runs as `user`. */
export function as(user: string, ...argv: readonly string[]): readonly string[] {
  return ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--init-groups', ...argv];
}
