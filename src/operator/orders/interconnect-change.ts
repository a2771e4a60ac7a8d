/**
 * Changes one interconnect without cutting a member off. Another interconnect must reach each member
 * before the step, and the changed one must reach it afterwards. So a wrong address costs one
 * interconnect, and stops the later steps.
 */
import type { CommandOf } from '../../cluster/command.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Interconnect, NodeId } from '../../lib/ids.ts';
import { RELINK_MS } from '../../mesh/mesh.ts';

type Step = {
  readonly command: CommandOf<'set-interconnect'>;
  /** The operator accepts that a member may be cut off. */
  readonly isForced: boolean;
  readonly commit: () => Promise<unknown>;
};

const CONNECT_LIMIT_MS = 6_000;
/** After this many heartbeats the old links are closed, or the new ones are old enough to keep leases valid. */
const SETTLE_BEATS = 3;

/** @throws {HoldfastError} WOULD_CUT_OFF, INTERCONNECT_SILENT, and what `commit` throws */
export async function changeInterconnect(
  runtime: Runtime,
  { command, isForced, commit }: Step,
): Promise<void> {
  const { driver, world } = runtime;
  const { interconnect } = command;
  const settle = () => world.clock.after(SETTLE_BEATS * driver.config.timeouts.heartbeatMs);
  const endangered = unreached(runtime, (over) => over !== interconnect);
  if (endangered.length > 0 && !isForced) {
    throw new HoldfastError('WOULD_CUT_OFF', { interconnect, nodes: endangered });
  }
  const absent = unreached(runtime, () => true);
  await commit();
  if (command.addresses === null) return;
  // This node sees only its own links. The others must have had their turn before the next step.
  await world.clock.after(RELINK_MS);
  await settle();
  const silent = () =>
    unreached(runtime, (over) => over === interconnect).filter((node) => !absent.includes(node));
  if (!(await runtime.until(() => silent().length === 0, CONNECT_LIMIT_MS))) {
    throw new HoldfastError('INTERCONNECT_SILENT', { interconnect, nodes: silent() });
  }
  await settle();
}

/** The peers with which this node exchanges no heartbeats on any of the chosen interconnects. */
function unreached(
  { driver, world }: Runtime,
  isChosen: (over: Interconnect) => boolean,
): NodeId[] {
  const { nodes } = driver.detection.view(world.clock.now(), []);
  return driver.members.peers.filter((node) => {
    const links = Object.entries(nodes[node]?.links ?? {});
    return !links.some(([over, link]) => isChosen(over) && link.state === 'alive' && link.hearsUs);
  });
}
