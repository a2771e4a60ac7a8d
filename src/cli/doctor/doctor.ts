/**
 * `holdfast doctor` checks everything that a failover will need on this machine, and says what to fix.
 *
 * Each topic has a function `…Facts` that measures, and a pure function `check…` that judges. The command also
 * works without a daemon or a configuration: it then reports more findings as unknown.
 */

import { once } from 'node:events';
import { connect } from 'node:net';
import type { ClusterStatus } from '../../api/operator.ts';
import { loadConfig } from '../../config/load.ts';
import { ASSUMED } from '../../config/times.ts';
import type { NodeConfig } from '../../config/types.ts';
import { peerCredentials } from '../../system/host/peer-credentials.ts';
import { releaseVersion } from '../../system/host/release.ts';
import type { CommandContext } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { paint, type Style, type Terminal, wrapped } from '../terminal.ts';
import { checkData, dataFacts } from './data-directory.ts';
import { checkJournals, checkReservations, diskFacts, journalFacts } from './disks.ts';
import type { Level } from './finding.ts';
import { type Findings, findingsOf } from './finding.ts';
import {
  checkClocks,
  checkScheduling,
  checkVersions,
  checkWatchdog,
  clockFacts,
  kernelText,
  schedulingFacts,
  versionFacts,
  watchdogFacts,
} from './machine.ts';
import {
  checkAddresses,
  checkInterconnects,
  checkMetrics,
  checkPorts,
  interconnectFacts,
  metricsFacts,
  portFacts,
} from './network.ts';

export type DoctorOptions = { readonly config?: string; readonly node?: string };

export async function doctor(context: CommandContext, options: DoctorOptions): Promise<ExitCode> {
  // A daemon that does not answer is a finding, not an error.
  const answer = await context.client.get<ClusterStatus>('/v1/status').catch(() => null);
  const status = answer?.data ?? null;
  const overrides = { node: options.node ?? status?.node, anyNode: true };
  const config = options.config === undefined ? null : await loadConfig(options.config, overrides);
  const pid = status === null ? null : await daemonPid(context.client.socketPath);
  const findings = await examine(status, config, pid);
  const failures = findings.filter(({ level }) => level === 'failure').length;
  if (context.json) context.printJson({ ok: failures === 0, findings });
  else context.print(renderFindings(context.terminal, findings));
  return failures === 0 ? EXIT.ok : EXIT.refused;
}

async function examine(
  status: ClusterStatus | null,
  config: NodeConfig | null,
  pid: number | null,
): Promise<Findings> {
  const members = status?.members ?? config?.members ?? [];
  const self = status?.node ?? config?.node;
  const own = members.find(({ node }) => node === self)?.addresses;
  const groups = config?.groups ?? [];
  const types = groups.flatMap(({ resources }) => resources.map(({ type }) => type));
  const unguarded = groups
    .filter(({ resources }) => !resources.some(({ type }) => type === 'disk'))
    .map(({ group }) => group);
  const version = releaseVersion();
  const arpIgnore = await kernelText('/proc/sys/net/ipv4/conf/all/arp_ignore');
  const general = [
    ...checkQuorum(quorumFacts(status)),
    ...checkVersions(await versionFacts(version, status?.version ?? null, types)),
    ...checkClocks(await clockFacts()),
    ...checkScheduling(await schedulingFacts(pid, config?.profile ?? null)),
    ...checkWatchdog(await watchdogFacts(pid, unguarded)),
    ...(own === undefined ? [] : checkInterconnects(await interconnectFacts(own))),
    ...checkPorts(await portFacts(members)),
  ];
  if (config === null) return [...general, ...checkReservations('', [])];
  const { metrics, node } = config;
  const floating = types.includes('floating-ip');
  return [
    ...general,
    ...(metrics === undefined ? [] : checkMetrics(await metricsFacts(metrics, node))),
    ...checkAddresses({ floating, arpIgnore: arpIgnore === null ? null : Number(arpIgnore) }),
    ...checkData(await dataFacts(config.dataDirectory, ASSUMED[config.profile].syncMs)),
    ...checkReservations(config.clusterId, await diskFacts(config, status)),
    ...checkJournals(await journalFacts(config)),
  ];
}

function quorumFacts(status: ClusterStatus | null) {
  if (status === null) return { cluster: null };
  const voters = status.members.filter(({ raft }) => raft !== 'learner' && raft !== 'none');
  const heard = voters.filter(({ state, self }) => self || state === 'alive').length;
  return { cluster: { voters: voters.length, heard, quorate: status.quorate, why: status.why } };
}

/** The process that listens on the socket, as the kernel knows it. */
async function daemonPid(socketPath: string): Promise<number | null> {
  const socket = connect(socketPath);
  try {
    await once(socket, 'connect');
    return peerCredentials(socket).pid;
  } catch {
    // The daemon is gone, or native calls do not work here.
    return null;
  } finally {
    socket.destroy();
  }
}

const STYLES: Readonly<Record<Level, Style>> = {
  good: 'green',
  unknown: 'dim',
  warning: 'yellow',
  failure: 'red',
};

const MARGIN = 2 + 'failure'.length + 2 + 'interconnects'.length + 2;

/** Prints the worst findings last, next to the prompt. */
function renderFindings(terminal: Terminal, findings: Findings): readonly string[] {
  const levels: readonly Level[] = ['good', 'unknown', 'warning', 'failure'];
  const lines = levels.flatMap((level) =>
    findings
      .filter((one) => one.level === level)
      .flatMap(({ check, text, advice }) => {
        const words = [text, ...(advice === '' ? [] : [`→ ${advice}`])];
        const rows = words.flatMap((each) => wrapped(each, terminal.width - MARGIN));
        return rows.map((row, at) => {
          const mark = at === 0 ? level : '';
          const name = at === 0 ? check : '';
          const head = paint(terminal, STYLES[level], mark.padEnd(9));
          return `  ${head}${name.padEnd(15)}${row}`;
        });
      }),
  );
  const count = (level: Level): number => findings.filter((one) => one.level === level).length;
  const total = `${count('failure')} failures, ${count('warning')} warnings, ${count('unknown')} unknown`;
  return [...lines, '', total];
}

export function checkQuorum({ cluster }: ReturnType<typeof quorumFacts>): Findings {
  const { good, unknown, warning, failure } = findingsOf('quorum');
  if (cluster === null) return [unknown('no daemon answers', 'start it, and see its log')];
  const { voters, heard, quorate, why } = cluster;
  if (!quorate) return [failure(`nothing is served: ${why}`, 'bring members back')];
  const spare = heard - (Math.floor(voters / 2) + 1);
  const text = `${heard} of ${voters} voters are heard; ${spare} more may fail`;
  if (spare === 0) return [warning(text, 'bring members back, or add voters: use at least three')];
  return voters % 2 === 0
    ? [warning(`${text}; an even number of voters adds no safety`, 'add a voter')]
    : [good(text)];
}
