/**
 * A new user follows docs/install/routed-networks.md on two fresh machines with one NIC each, in two subnets, with
 * node3 as the witness in a third. HAProxy on the router stands for the provider's balancer. Then each node loses its
 * power.
 */

import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { TWO_NODES } from '../first-hour/manual.ts';
import { deployOnMirror, losePowerOfEach, NEEDS_OF_A_MIRROR } from '../first-hour/on-a-mirror.ts';
import { HAPROXY, startBalancer } from '../routed/recipes.ts';
import type { Scenario } from '../scenario.ts';

export const firstCloud: Scenario = {
  name: 'first-cloud',
  about: 'docs/install/routed-networks.md on fresh machines with one NIC; a power loss of each',
  lab: { ...NEEDS_OF_A_MIRROR, isRouted: true, needs: HAPROXY },
  async run(context) {
    const installer = new Installer(context.lab, context.report);
    try {
      startBalancer(context.lab);
      await deployOnMirror(context, installer, 'Deploy it on two cloud VMs');
      await installer.follow('Let clients of other subnets in', TWO_NODES);
      await losePowerOfEach(context, installer);
      await (await installer.served()).ok('holdfast mirror verify db', LIMIT_MS);
    } finally {
      await installer.keepLogs();
    }
    return context.report.done();
  },
};
