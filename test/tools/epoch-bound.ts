/** The bound that the simulation and the fault loop share. It does not follow from the planner's code. */

/** A node has three tries if its storage or network fails. */
const TRIES_OF_A_NODE = 3;
/** The failover itself, and the tries after the first two backoffs. */
const OTHER_TRIES = 3;

export function mostEpochsOfOneFault(nodes: number): number {
  return TRIES_OF_A_NODE * nodes + OTHER_TRIES;
}
