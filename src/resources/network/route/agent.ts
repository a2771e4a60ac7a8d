/**
 * A route that moves with its group. It is invisible outside, so a soft expiry does not remove it. It needs no watch:
 * it goes with its address or device, and those are watched.
 *
 * Reference: ip-route(8).
 */
import { isIPv6 } from 'node:net';
import { monotonicClock as clock } from '../../../linux/clock.ts';
import { link } from '../../../linux/network/network.ts';
import type { Route } from '../../../linux/network/route-message.ts';
import { addRoute, deleteRoute, hasRoute } from '../../../linux/network/routes.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent } from '../../base-agent.ts';
import { classOf } from '../../manifests.ts';
import { failed, notRunning, outcomeOf } from '../../outcome.ts';
import { whenLinkIsBack } from '../link-grace.ts';
import { devicesOf } from '../virtual-mac/agent.ts';
import { routeSchema } from './manifest.ts';

type RouteAction = Action<typeof routeSchema>;

export class RouteAgent extends BaseAgent<typeof routeSchema> {
  protected readonly schema = routeSchema;

  protected async onPreflight(action: RouteAction): Promise<Outcome> {
    const route = routeOf(action);
    // A virtual MAC's device is made only on the owner.
    const isDown = action.parameters.on === undefined && !(await link(route.device)).up;
    // A script that the route needs may set the device up.
    const isScripted = action.resources.some(
      ({ name, type }) => action.needs.includes(name) && classOf({ type }) === 'application',
    );
    if (isDown && !isScripted) return failed('LINK_DOWN', route.device);
    return (await hasRoute(route))
      ? failed('RESOURCE_HELD', `a route to ${route.destination} is still here`)
      : OK;
  }

  protected async onStart(action: RouteAction): Promise<Outcome> {
    await addRoute(routeOf(action));
    return OK;
  }

  protected async onStop(action: RouteAction): Promise<Outcome> {
    await deleteRoute(routeOf(action));
    return OK;
  }

  /** The route may have gone with its floating address. After a refusal the monitor misses it, and a repair follows. */
  protected override async onResume(action: RouteAction): Promise<Outcome> {
    const { detail } = await outcomeOf(() => this.onStart(action));
    return { ...OK, detail };
  }

  protected override async onRepair(action: RouteAction): Promise<Outcome> {
    const { device } = devicesOf(action);
    return await whenLinkIsBack(action, { clock, device }, () => this.onStart(action));
  }

  protected async onMonitor(action: RouteAction): Promise<Outcome> {
    const route = routeOf(action);
    return (await hasRoute(route)) ? OK : notRunning(`no route to ${route.destination}`);
  }

  protected onTeardown(action: RouteAction): readonly Teardown[] {
    return [{ kind: 'delete-route', route: routeOf(action) }];
  }
}

function routeOf(action: RouteAction): Route {
  const {
    destination,
    gateway = null,
    source = null,
    metric = 0,
    table = null,
  } = action.parameters;
  const everything = gateway !== null && isIPv6(gateway) ? '::/0' : '0.0.0.0/0';
  const network = destination === 'default' ? everything : destination;
  return { destination: network, device: devicesOf(action).device, gateway, source, metric, table };
}
