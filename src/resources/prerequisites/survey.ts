/**
 * Compares what a group needs with what this machine has. The daemon and `holdfast doctor` both use it.
 *
 * A guess must never cause an outage. So a lack is *certain* only if no resource of the group can remove it before the
 * start. A group may open its own port, and bring its own program.
 */
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import type { GroupDefinition, ResourceDefinition } from '../../cluster/definition.ts';
import { resolveGroup } from '../../cluster/parameters.ts';
import { groupsBeside } from '../../cluster/policy.ts';
import type { GroupId, NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import type { ActionContext, Outcome } from '../agent.ts';
import { MANIFESTS } from '../manifests.ts';
import { floatingIpSchema } from '../network/floating-ip/manifest.ts';
import { virtualMacDevice } from '../network/virtual-mac/agent.ts';
import { checkParameters } from '../parameters.ts';
import { mountPointOf } from '../storage/below.ts';
import { canonicalAddress, parseCidr, parseEndpoint } from '../values.ts';
import type { HostFacts } from './host-facts.ts';

/** A group with the parameters of this node. */
export type Needs = Pick<
  ActionContext,
  'clusterId' | 'group' | 'resources' | 'volumeDirectories'
> & {
  /** From `resourcesBeside`. They may bring a program or a user. */
  readonly beside?: readonly ResourceDefinition[];
};

export type Lack = Pick<Outcome, 'missing'> & {
  readonly resource: string;
  readonly code: ProblemCode;
  readonly detail: string;
  readonly isCertain: boolean;
};

export type Survey = {
  readonly lacks: readonly Lack[];
  /** A digest of the uids and gids that own the group's files. Missing: it has no such user, or one is not known. */
  readonly accounts?: number;
};

/** These open a port of their own when the group starts. */
const SERVERS = ['application', 'container', 'systemd', 'ocf', 'nfs-server'];
/** Their `user` and commands mean those of this machine. */
const COMMANDS = ['application', 'steps'];
/** These can run any command before the resources that follow them. */
const SCRIPTS = [...COMMANDS, 'systemd', 'ocf'];

/** `owner`: the group runs here, so only the firewall and the accounts are of interest. */
export async function survey(
  needs: Needs,
  host: HostFacts,
  role: 'owner' | 'standby',
): Promise<Survey> {
  const checks =
    role === 'owner' ? [firewall] : [missingUser, missingProgram, noIpv6, takenPort, firewall];
  const found = checks.flatMap((check) =>
    needs.resources.map((resource) => check(resource, needs, host)),
  );
  const lacks = (await Promise.all(found)).filter((lack) => lack !== null);
  const accounts = await accountsOf(needs, host);
  return { lacks, ...(accounts !== null && { accounts }) };
}

/**
 * The users and programs that are missing for some resources of a running group. The others have had their chance to
 * bring them, so a lack counts unless one of `starting` could still remove it.
 */
export async function surveyCommands(
  needs: Needs,
  starting: readonly ResourceDefinition[],
  host: HostFacts,
): Promise<readonly Lack[]> {
  const alone = starting.filter(
    (resource) =>
      isOnlyScript(resource, { ...needs, resources: starting, beside: [] }) &&
      !('recover' in resource.parameters || 'environment-file' in resource.parameters),
  );
  const found = alone.flatMap((resource) =>
    [missingUser, missingProgram].map((check) => check(resource, needs, host)),
  );
  return (await Promise.all(found)).filter((lack) => lack !== null);
}

/** The resources of the groups that `group` runs `with`, directly or through others, as `node` reads them. */
export function resourcesBeside(
  group: GroupId,
  node: NodeId,
  find: (name: GroupId) => GroupDefinition | undefined,
): readonly ResourceDefinition[] {
  return groupsBeside(group, find).flatMap((neighbour) => resolveGroup(neighbour, node).resources);
}

type Check = (resource: ResourceDefinition, needs: Needs, host: HostFacts) => Promise<Lack | null>;

const firewall: Check = async (resource, needs, host) => {
  const place = await placeOf(resource, needs, host);
  const rules = place && (await host.firewall());
  if (!rules) return null;
  const { address, device, parent, ports } = place;
  for (const port of ports.length > 0 ? ports : [null]) {
    const obstacle = rules.obstacle({ address, port, device }, parent);
    if (obstacle === null) continue;
    const what = port === null ? `connections to ${address}` : `TCP port ${port} of ${address}`;
    const [code, text] =
      obstacle.kind === 'closed'
        ? (['FIREWALL_CLOSED', `does not admit ${what} on ${device}`] as const)
        : (['FIREWALL_OMITS_MAC', `admits ${what} on ${parent}, but not on ${device}`] as const);
    return likely(resource, code, `the chain ${obstacle.chain} ${text}`);
  }
  // The answers of a virtual MAC leave by its parent, unless the group has its own routes.
  if (device === parent || needs.resources.some(({ type }) => type === 'route')) return null;
  const strict = rules.obstacle({ address, port: ports[0] ?? null, device, isAsymmetric: true });
  if (strict === null) return null;
  const detail = `the chain ${strict.chain} drops packets for ${address} on ${device}`;
  return likely(resource, 'FIREWALL_REVERSE_PATH', detail);
};

/** The other program may let go in time, or be the one that the group takes over. */
const takenPort: Check = async (resource, needs, host) => {
  const place = await placeOf(resource, needs, host);
  if (
    !place?.ports.length ||
    !needs.resources.some(({ type }) => SERVERS.includes(type) || MANIFESTS.get(type)?.service)
  )
    return null;
  // A listener of IPv6 usually takes the port of IPv4 too.
  const families = isIP(place.address) === 4 ? ([4, 6] as const) : ([6] as const);
  const taken = await Promise.all(families.map((family) => host.takenPorts(family)));
  const port = place.ports.find((candidate) => taken.some((ports) => ports.has(candidate)));
  if (port === undefined) return null;
  return likely(resource, 'PORT_IN_USE', `a program listens on TCP port ${port} of all addresses`);
};

const noIpv6: Check = async (resource, needs, host) => {
  const place = await placeOf(resource, needs, host);
  if (place === null || isIP(place.address) !== 6 || place.device !== place.parent) return null;
  if (!(await host.lacksIpv6(place.device))) return null;
  const lack = likely(resource, 'IPV6_DISABLED', `${place.device} cannot have ${place.address}`);
  return { ...lack, isCertain: isOnlyScript(resource, needs) };
};

const missingUser: Check = async (resource, needs, host) => {
  if (!COMMANDS.includes(resource.type)) return null;
  const { user: given, recover } = resource.parameters;
  const user = given ?? commandOf(resource).user;
  if (typeof user !== 'string' || (await host.ids(user)) !== 'unknown') return null;
  const isCertain = isOnlyScript(resource, needs) && (given !== undefined || recover === undefined);
  return {
    ...likely(resource, 'USER_UNKNOWN', `there is no user ${user}`),
    isCertain,
    missing: user,
  };
};

const missingProgram: Check = async (resource, needs, host) => {
  if (!COMMANDS.includes(resource.type)) return null;
  const { program } = commandOf(resource);
  const { recover, environment } = resource.parameters;
  const hasOwnPath = wordsOf(environment).some((word) => word.startsWith('PATH='));
  // `recover` may make a path, and a relative one depends on the directory.
  const isKnown = program.includes('/') ? program.startsWith('/') && !recover : !hasOwnPath;
  const path = isKnown ? await host.missingProgram(program) : null;
  if (path === null || mountsOf(needs).some((mount) => path.startsWith(`${mount}/`))) return null;
  const lack = likely(resource, 'COMMAND_NOT_FOUND', `there is no program ${program}`);
  const mayCome = recover !== undefined || 'environment-file' in resource.parameters;
  const isCertain = !mayCome && mountsOf(needs).length === 0 && isOnlyScript(resource, needs);
  return { ...lack, isCertain, missing: program };
};

/** The users that write to the group's file systems. A service names none, because it changes the files' owner. */
export function writersOf(needs: Needs): readonly string[] {
  if (mountsOf(needs).length === 0) return [];
  return needs.resources.flatMap(({ type, parameters: { user } }) =>
    COMMANDS.includes(type) && typeof user === 'string' ? user : [],
  );
}

async function accountsOf(needs: Needs, host: HostFacts): Promise<number | null> {
  const ids = await Promise.all(writersOf(needs).map((user) => host.ids(user)));
  if (ids.length === 0 || ids.some((id) => id === null || id === 'unknown')) return null;
  return createHash('sha256').update(ids.join()).digest().readUInt32BE();
}

/** Null for another type, and for a definition that its agent refuses. */
async function placeOf(definition: ResourceDefinition, needs: Needs, host: HostFacts) {
  const given =
    definition.type === 'floating-ip'
      ? checkParameters(definition, floatingIpSchema).data
      : undefined;
  if (given === undefined) return null;
  const address = parseCidr(given.address)?.address ?? '';
  const mac = needs.resources.find(({ name }) => name === given.on);
  const usual = () =>
    given.routed ? host.defaultDevice(isIP(address) === 6 ? 6 : 4) : host.deviceFor(address);
  const device = given.device ?? (given.on ? virtualMacDevice(given.on, needs) : await usual());
  if (device === null) return null;
  const parent = given.on ? String(mac?.parameters['parent']) : device;
  const ports =
    given.ports?.map(Number) ?? needs.resources.flatMap((resource) => probed(resource, address));
  return { address, device, parent, ports };
}

/** The ports of `address` that a service opens, or that the probes of a resource ask. */
function probed({ parameters }: ResourceDefinition, address: string): readonly number[] {
  if (typeof parameters['port'] === 'number') return [parameters['port']];
  // The engine of a container with its own network opens the firewall itself.
  if (wordsOf(parameters['options']).some((word) => word.startsWith('--net'))) return [];
  return [parameters['readiness'], parameters['monitor']].flatMap((probe) => {
    const [kind, target = ''] = wordsOf(probe);
    const url = kind === 'http' ? URL.parse(target) : null;
    const usual = url?.protocol === 'https:' ? 443 : 80;
    const asked = parseEndpoint(url === null ? target : `${url.hostname}:${url.port || usual}`);
    return kind !== 'command' && asked?.host === canonicalAddress(address) ? asked.port : [];
  });
}

/** Looks behind `setpriv --reuid=USER …`. */
function commandOf({ parameters }: ResourceDefinition) {
  const [first = '', ...rest] = wordsOf(parameters['command'] ?? parameters['start']);
  const at = rest.findIndex((word) => !word.startsWith('-'));
  const user = rest.slice(0, at).flatMap((word) => /^--reuid=(\D.*)/.exec(word)?.[1] ?? [])[0];
  const isPlain = rest.slice(0, at).every((word) => /=|^--(\w+-groups)?$/.test(word));
  if (first !== 'setpriv' || at < 0 || !isPlain) return { program: first, user: undefined };
  return { program: rest[at] ?? first, user };
}

export function mountsOf({
  resources,
  beside = [],
  volumeDirectories = {},
}: Omit<Needs, 'clusterId' | 'group'>): string[] {
  const all = [...resources, ...beside];
  return [
    ...all.flatMap((resource) => mountPointOf(resource) ?? []),
    ...Object.values(volumeDirectories),
  ];
}

/** No other resource can change the machine before this one starts. */
function isOnlyScript(resource: ResourceDefinition, { resources, beside = [] }: Needs): boolean {
  if (beside.length > 0) return false;
  return resources.every(
    (candidate) => candidate === resource || !SCRIPTS.includes(candidate.type),
  );
}

function likely({ name }: ResourceDefinition, code: ProblemCode, detail: string): Lack {
  return { resource: name, code, detail, isCertain: false };
}

function wordsOf(value: unknown): readonly string[] {
  return Array.isArray(value) ? value : [];
}
