/** Tells before the first failover whether `virtual-mac` works. `init` and `recipe` ask the same question. */
import type { Member } from '../../cluster/definition.ts';
import { monotonicClock } from '../../linux/clock.ts';
import { type Trial, tryVirtualMac } from '../../linux/network/virtual-mac-trial.ts';
import { parseCidr, parseEndpoint } from '../../resources/values.ts';
import { type Defined, resourcesOf } from './disks.ts';
import { type Finding, type Findings, findingsOf } from './finding.ts';

type Members = readonly Pick<Member, 'addresses'>[];

/** Unless `arp_ignore` is set, a member answers for its interconnects' addresses on the public network too. */
export function trialOn(
  device: string,
  members: Members = [],
  floating: readonly string[] = [],
): Promise<Trial> {
  const hosts = members.flatMap(({ addresses }) =>
    Object.values(addresses).flatMap((cidr) => parseEndpoint(cidr)?.host ?? []),
  );
  return tryVirtualMac(device, [...hosts, ...floating], monotonicClock);
}

/** Tries the parents of all virtual MACs, and `asked`. A switch may shut a port down that shows a second address. */
export async function examineVirtualMacs(
  defined: Defined | null,
  members: Members,
  asked?: string,
): Promise<Findings> {
  const values = (type: string, key: string) =>
    defined === null
      ? []
      : resourcesOf(defined, type).map(({ resource }) => String(resource.parameters[key]));
  const used = values('virtual-mac', 'parent');
  const floating = values('floating-ip', 'address').flatMap(
    (cidr) => parseCidr(cidr)?.address ?? [],
  );
  const devices = [...new Set(asked === undefined ? used : [...used, asked])];
  return await Promise.all(
    devices.map(async (device) =>
      checkVirtualMac(device, await trialOn(device, members, floating), used.includes(device)),
    ),
  );
}

export function checkVirtualMac(device: string, trial: Trial, isUsed = false): Finding {
  const { good, unknown, warning, failure } = findingsOf('virtual MAC');
  switch (trial.result) {
    case 'works':
      return good(`a virtual MAC works on ${device}: ${trial.partner} has answered one`);
    case 'dropped':
      return (isUsed ? failure : warning)(
        `a virtual MAC does not work on ${device}: ${trial.partner} answers only the NIC's own address`,
        'give each floating-ip a `device` instead of `on`, or let the hypervisor or switch pass other MAC addresses',
      );
    case 'unknown':
      return unknown(
        `a virtual MAC could not be tried on ${device}: ${trial.detail}`,
        `ping another member over ${device}, then run \`holdfast doctor --public ${device}\` as root`,
      );
  }
}
