/**
 * Translates fence devices into the `devices` of a `power-fence`: one entry for each device and node.
 *
 * Reference: Pacemaker Explained, "Fencing".
 */
import { PASSWORDS } from '../../resources/storage/power-fence/manifest.ts';
import { type Cib, type CibNode, isFalse, matches, type Primitive } from './cib.ts';
import { duration } from './durations.ts';
import { below, type Element, type Values } from './element.ts';
import { typeOf } from './unsupported.ts';
import { Blank } from './written.ts';

export type FenceEntry = {
  readonly primitive: Primitive;
  readonly written: { readonly node: string };
};

export function fenceEntries(cib: Cib, devices: readonly Primitive[]): readonly FenceEntry[] {
  if (isFalse(cib.properties['fencing-enabled'] ?? cib.properties['stonith-enabled'])) return [];
  return cib.nodes.flatMap((node) =>
    levelsOf(cib, node, devices).flatMap((level, index) =>
      level.map((primitive) => ({ primitive, written: entry(primitive, node.name, index + 1) })),
    ),
  );
}

/**
 * Without a topology, Pacemaker tries one device after the other. A level that lacks a device is left out, because
 * half of a level may cut only one of two power supplies.
 */
function levelsOf(
  { configuration }: Cib,
  node: CibNode,
  devices: readonly Primitive[],
): readonly Primitive[][] {
  const levels = below(configuration, 'fencing-topology', 'fencing-level')
    .map(({ attributes }) => attributes)
    .filter((level) => appliesTo(level, node))
    .toSorted((a, b) => Number(a['index']) - Number(b['index']));
  if (levels.length === 0)
    return devices.filter((device) => reaches(device, node.name)).map((device) => [device]);
  return levels.map((level) => devicesOf(level, devices)).filter((found) => found !== null);
}

function devicesOf(level: Values, devices: readonly Primitive[]): Primitive[] | null {
  const found = (level['devices'] ?? '')
    .split(',')
    .map((id) => devices.find((device) => device.id === id));
  return found.every((primitive) => primitive !== undefined) ? found : null;
}

/** Whether the entries for `devices` carry this level of the topology. */
export function carriesLevel(
  cib: Cib,
  devices: readonly Primitive[],
  { attributes }: Element,
): boolean {
  return (
    devicesOf(attributes, devices) !== null && cib.nodes.some((node) => appliesTo(attributes, node))
  );
}

function appliesTo(level: Values, { name, attributes }: CibNode): boolean {
  const {
    target,
    'target-pattern': pattern,
    'target-attribute': attribute,
    'target-value': value,
  } = level;
  if (pattern !== undefined) return matches(pattern, name);
  return attribute === undefined ? target === name : attributes[attribute] === value;
}

function plugsOf({ parameters }: Primitive): ReadonlyMap<string | undefined, string | undefined> {
  const pairs = (parameters['pcmk_host_map'] ?? '').matchAll(/([^\s;:=]+)[:=]([^\s;]+)/g);
  return new Map([...pairs].map(([, node, plug]) => [node, plug]));
}

/** BMCs control one machine, and ignore the plug. */
const BMC = /^fence_(ipmilan|ilo|i?drac|imm|redfish|amt|rsa|rsb|alom)/;

/** A device that names no node reaches all, unless it would always switch the same machine. */
function reaches(device: Primitive, node: string): boolean {
  const { pcmk_host_list: list, port, plug = port } = device.parameters;
  const named = [...(list?.match(/[^\s,;]+/g) ?? []), ...plugsOf(device).keys()];
  if (named.length > 0) return named.includes(node);
  return plug === undefined ? !BMC.test(typeOf(device)) : plug === node;
}

/** Pacemaker reads these itself, and does not pass them to the agent. */
const OF_PACEMAKER = /^(pcmk_|stonith-timeout$)/;
const TRANSLATED = /^pcmk_(host_(list|map|argument)|(off|reboot)_timeout)$/;

/** The names of the device's parameters that its entries leave out. */
export function droppedFenceParameters({ parameters }: Primitive): readonly string[] {
  return Object.keys(parameters).filter(
    (key) => key === 'action' || (OF_PACEMAKER.test(key) && !TRANSLATED.test(key)),
  );
}

function entry(device: Primitive, node: string, level: number) {
  const { action: _, port, plug = port, ...parameters } = device.parameters;
  const options = Object.entries(parameters)
    .filter(([key]) => !OF_PACEMAKER.test(key))
    .map(([key, value]) =>
      PASSWORDS.includes(key)
        ? [`${key}_script`, new Blank('a program that prints the password', '/')]
        : [key, value],
    );
  const program = typeOf(device);
  const { pcmk_host_argument: argument = BMC.test(program) ? 'none' : 'port' } = parameters;
  if (argument !== 'none') options.push([argument, plug ?? plugsOf(device).get(node) ?? node]);
  else if (plug !== undefined) options.push(['port', plug]);
  const timeout = duration(parameters['pcmk_off_timeout'] ?? parameters['pcmk_reboot_timeout']);
  return {
    node,
    program,
    level: level > 1 ? level : undefined,
    timeout,
    options: Object.fromEntries(options),
  };
}
