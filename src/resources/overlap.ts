/**
 * Decides whether an application may start while its predecessor may still run on another node. Pure.
 *
 * With `overlap: true` the operator promises that it acts only through the disks and addresses of its group. Then an
 * early start does no harm: the disk refuses the old instance, and the virtual MAC of the new one is still down.
 *
 * It still waits for the old lease if it needs:
 * - no file system, or another application;
 * - an address without a virtual MAC;
 * - an IPv6 address, which a program cannot bind while the device is down.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { RESOURCE_CLASSES } from './agent.ts';

export function mayOverlap(
  resource: ResourceDefinition,
  all: readonly ResourceDefinition[],
): boolean {
  if (resource.parameters['overlap'] !== true) return false;
  const needed = all.filter(({ name }) => resource.needs.includes(name));
  const classes = needed.map(({ type }) => RESOURCE_CLASSES[type] ?? 'application');
  const hidden = needed.every((one, i) => classes[i] !== 'address' || isHidden(one));
  return hidden && classes.includes('mount') && !classes.includes('application');
}

function isHidden({ type, parameters }: ResourceDefinition): boolean {
  if (type === 'virtual-mac') return true;
  const { on, address } = parameters;
  return type === 'floating-ip' && typeof on === 'string' && !String(address).includes(':');
}
