/**
 * `holdfast doctor` checks everything that a failover will need on this machine, and says what to fix.
 *
 * Each topic has a function `…Facts` that measures, and a pure function `check…` that judges. The command also
 * works without a daemon or a configuration: it then reports more findings as unknown.
 */

import { once } from 'node:events';
import { connect } from 'node:net';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { HISTORY_LIMIT, type HistoryEntry } from '../../cluster/state.ts';
import { allVolumes } from '../../cluster/volume-queries.ts';
import { placeText } from '../../config/fault.ts';
import { isUnfenced } from '../../config/groups.ts';
import { loadConfig } from '../../config/load.ts';
import type { NodeConfig } from '../../config/types.ts';
import { HoldfastError } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { peerCredentials } from '../../linux/host/peer-credentials.ts';
import { releaseVersion } from '../../linux/host/release.ts';
import { votesOf } from '../../operator/api/alerts.ts';
import type { Answer, ClusterStatus } from '../../operator/api/operator.ts';
import { witnessText } from '../../operator/explain/entry.ts';
import { problemText } from '../../operator/explain/problem-line.ts';
import { pauseAdvice } from '../../operator/explain/why-timeouts.ts';
import type { ClusterSnapshot } from '../../operator/what-if/what-if.ts';
import { type CommandContext, snapshotOf, statusOf } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { counted } from '../render/faults.ts';
import { paint, type Style, type Terminal, wrapped } from '../render/terminal.ts';
import { SERVICE_FILE } from '../setup/systemd-unit.ts';
import { checkData, checkOwnFiles, dataFacts } from './data-directory.ts';
import { type Defined, examineDisks } from './disks.ts';
import { examineEncryption } from './encryption.ts';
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
import { examineMirrors } from './mirrors.ts';
import { checkAddresses, checkMetrics, checkMtu, examineNetwork, metricsFacts } from './network.ts';
import { checkReceivers, checkTrials, NOTIFICATIONS } from './notifications.ts';
import { examinePrerequisites } from './prerequisites.ts';
import { examineReplicated } from './replicated.ts';
import { examineVirtualMacs } from './virtual-mac.ts';
import { examineVolumes } from './volumes.ts';

export type DoctorOptions = {
  readonly config?: string;
  readonly node?: string | undefined;
  readonly public?: string;
  readonly notify?: boolean;
};

export async function doctor(context: CommandContext, options: DoctorOptions): Promise<ExitCode> {
  // The trial comes first, so that a refusal does not wait for the other checks.
  const trials = options.notify ? await context.client.call('tryNotifications', {}) : null;
  // A daemon that does not answer is a finding, not an error.
  const answer = await statusOf(context).catch(() => null);
  const status = answer?.data ?? null;
  const { config, found } = await nodeFile({ node: status?.node, ...options }, answer?.clusterId);
  const snapshot = status === null ? null : await snapshotOf(context);
  const defined = snapshot === null ? config : definedIn(snapshot);
  const pid = status === null ? null : await daemonPid(context.client.socketPath);
  const macs = await examineVirtualMacs(defined, (status ?? config)?.members ?? [], options.public);
  const findings = [...found, ...(await examine(status, config, defined, pid)), ...macs];
  if (defined !== null)
    findings.push(...(await examineMirrors(defined, snapshot?.data.state ?? null)));
  if (snapshot !== null) findings.push(...(await examineEncryption(context, snapshot)));
  if (status !== null) {
    const history = await context.client.call('history', { limit: HISTORY_LIMIT });
    findings.push(...checkPulse(status, history.data));
  }
  findings.push(...(trials ? checkTrials(trials.data) : checkReceivers(status?.members ?? [])));
  const failures = findings.filter(({ level }) => level === 'failure').length;
  if (context.json) context.printJson({ ok: failures === 0, findings });
  else context.print(renderFindings(context.terminal, findings));
  return failures === 0 ? EXIT.ok : EXIT.refused;
}

/** Reads the named file, or else the file of the service. `running` is the cluster of the daemon that answers. */
export async function nodeFile(options: DoctorOptions, running?: string, usual = SERVICE_FILE) {
  const { unknown, warning, failure } = findingsOf('configuration');
  const found: Findings[number][] = [];
  const load = (file: string) =>
    loadConfig(file, { node: options.node, anyNode: true }, (fault) => {
      if (fault.code !== 'DURATION_WITHOUT_UNIT') return;
      found.push(warning(`${placeText(fault)}: ${fault.path}: ${fault.detail}`, fault.remedy));
    });
  if (options.config !== undefined) return { config: await load(options.config), found };
  try {
    const config = await load(usual);
    if ((running ?? config.clusterId) === config.clusterId) return { config, found };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const broken = failure(`${usual} has an error`, `run \`holdfast config check ${usual}\``);
    if (error.code !== 'CONFIG_NOT_FOUND') return { config: null, found: [broken] };
  }
  const text = "cannot read this node's file, so the data directory is not checked";
  return { config: null, found: [unknown(text, 'run this as root, or use --config FILE')] };
}

/** The file of a node does not have the groups that `holdfast apply` has defined. */
function definedIn({ clusterId, answeredBy: node, data }: Answer<ClusterSnapshot>): Defined {
  const all = Object.values(data.state.groups).map((group) => group.definition);
  const volumes = allVolumes(data.state).map((definition) => definition.definition);
  return {
    clusterId,
    node,
    state: data.state,
    volumes,
    groups: all.filter((definition) => allowsNode(policyOf(definition), node)),
  };
}

async function examine(
  status: ClusterStatus | null,
  config: NodeConfig | null,
  defined: Defined | null,
  pid: number | null,
): Promise<Findings> {
  const members = status?.members ?? config?.members ?? [];
  const self = status?.node ?? config?.node;
  const groups = defined?.groups ?? [];
  const types = groups.flatMap(({ resources }) => resources.map(({ type }) => type));
  const unguarded = groups.filter(isUnfenced).map(({ group }) => group);
  const version = releaseVersion();
  const arpIgnore = await kernelText('/proc/sys/net/ipv4/conf/all/arp_ignore');
  const floating = types.includes('floating-ip') && types.includes('virtual-mac');
  const hasVolume = (status?.volumes ?? []).some(({ nodes }) =>
    nodes.some(({ node, epoch }) => node === self && epoch !== null),
  );
  const general = [
    ...checkQuorum(quorumFacts(status)),
    ...(status === null ? [] : checkGroups(status)),
    ...checkWitness(status?.witness),
    ...checkVersions(await versionFacts(version, status?.version ?? null, types)),
    ...checkClocks(await clockFacts()),
    ...checkScheduling(await schedulingFacts(pid, hasVolume)),
    ...checkWatchdog(await watchdogFacts(pid, unguarded)),
    ...(await examineNetwork(members, self)),
    ...checkMtu(status?.members ?? []),
    ...checkOwnFiles(status?.members ?? []),
    ...checkAddresses({ floating, arpIgnore: arpIgnore === null ? null : Number(arpIgnore) }),
    ...(await examinePrerequisites(defined, status)),
    ...(await examineDisks(defined, status)),
    ...(defined === null ? [] : await examineReplicated(defined, members)),
    ...(defined === null ? [] : await examineVolumes(defined, members, status)),
  ];
  if (config === null) return general;
  const { metrics, node } = config;
  return [
    ...general,
    ...(metrics === undefined ? [] : checkMetrics(await metricsFacts(metrics, node))),
    ...checkData(await dataFacts(config.dataDirectory)),
  ];
}

function quorumFacts(status: ClusterStatus | null) {
  return { cluster: status && { ...votesOf(status), quorate: status.quorate, why: status.why } };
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

/** One row names the checks that have found nothing. Each trial alert keeps a row of its own. */
function folded(findings: Findings): Findings {
  const shown = findings.filter(({ level, check }) => level !== 'good' || check === NOTIFICATIONS);
  const checksOf = (some: Findings) => new Set(some.map(({ check }) => check));
  const good = [...checksOf(findings)].filter((check) => !checksOf(shown).has(check));
  if (good.length === 0) return shown;
  return [...shown, findingsOf(counted(good.length, 'check')).good(good.join(', '))];
}

/** Prints the worst findings first. */
export function renderFindings(terminal: Terminal, findings: Findings): readonly string[] {
  const levels: readonly Level[] = ['failure', 'warning', 'unknown', 'good'];
  const lines = levels.flatMap((level) =>
    folded(findings)
      .filter((finding) => finding.level === level)
      .flatMap(({ check, text, advice }) => {
        // The lines after the first are a list of disks. Wrapping would change the spaces in an identity.
        const [first = '', ...list] = text.split('\n');
        const wrap = (message: string) => wrapped(message, terminal.width - MARGIN);
        const rows = [...wrap(first), ...list, ...(advice === '' ? [] : wrap(`→ ${advice}`))];
        return rows.map((row, at) => {
          const mark = at === 0 ? level : '';
          const name = at === 0 ? check : '';
          const head = paint(terminal, STYLES[level], mark.padEnd(9));
          return `  ${head}${name.padEnd(15)}${row}`;
        });
      }),
  );
  const count = (level: Level): number =>
    findings.filter((finding) => finding.level === level).length;
  const bad = (['failure', 'warning'] as const).map((level) => counted(count(level), level));
  return [...lines, '', `${bad.join(', ')}, ${count('unknown')} unknown`];
}

export function checkQuorum({ cluster }: ReturnType<typeof quorumFacts>): Findings {
  const { good, unknown, warning, failure } = findingsOf('quorum');
  if (cluster === null) return [unknown('no daemon answers', 'run `systemctl status holdfast`')];
  const { voters, heard, quorate, why } = cluster;
  if (!quorate) return [failure(`this node has no quorum: ${why}`, 'start or reconnect members')];
  const spare = heard - (Math.floor(voters / 2) + 1);
  const text = `${heard} of ${voters} voters are alive; ${spare} more may fail`;
  if (spare === 0)
    return [
      warning(
        text,
        'start the missing voters, or add more: use at least three, or two and a witness',
      ),
    ];
  return voters % 2 === 0
    ? [warning(`${text}; an even number of voters adds no safety`, 'add a voter')]
    : [good(text)];
}

/** A group that is not served is a failure, even if an operator has stopped it. */
export function checkGroups(status: ClusterStatus): Findings {
  const { good, warning, failure } = findingsOf('groups');
  return status.groups.flatMap(({ group, served, owner, why }) => {
    const what = status.quorate ? 'is not served' : 'is not served, as far as this node can tell';
    const alerts = status.verdict.dangers.filter(
      ({ kind, name }) => kind === 'group' && name === group,
    );
    if (!served) {
      const outage = alerts.find(({ level }) => level === 'critical');
      const text = outage ? problemText(outage) : `${group} ${what}: ${why}`;
      return failure(text, `run \`holdfast why ${group}\``);
    }
    if (alerts.length === 0) return good(`${group} is served by ${owner}`);
    return alerts.map((alert) =>
      (alert.level === 'critical' ? failure : warning)(
        problemText(alert),
        `run \`${alert.command}\``,
      ),
    );
  });
}

export function checkPulse(
  { noPulse = [], timeouts }: ClusterStatus,
  history: readonly HistoryEntry[],
): Findings {
  const { warning } = findingsOf('pulse');
  const { cause, remedy } = PROBLEMS.NO_PULSE;
  const advice = 'if such pauses are normal here, set that with `holdfast apply`';
  return [
    ...(noPulse.length > 0
      ? [warning(`NO_PULSE for ${noPulse.join(', ')}: ${cause}`, remedy)]
      : []),
    ...pauseAdvice(history, timeouts).map(({ text }) => warning(text, advice)),
  ];
}

function checkWitness(witness: ClusterStatus['witness']): Findings {
  if (witness === undefined) return [];
  const { good, warning, failure } = findingsOf('witness');
  const text = `${witness.address} ${witnessText(witness)}`;
  if (witness.problem === null) return [good(text)];
  return [(witness.votes ? failure : warning)(text, 'run `holdfast why witness`')];
}
