/** The addresses of the routed network. They are those of docs/install/routed-networks.md. */

export const ownAddress = (node: number): string => `10.0.${node}.10`;
export const gatewayOf = (node: number): string => `10.0.${node}.1`;
/** The network delivers it only to this node, and accepts it only from there. */
export const secondAddress = (node: number): string => `10.0.${node}.50`;

/** The router has these two. */
export const BALANCER = '10.0.0.100';
export const PROVIDER = '10.0.0.2';

/** The network delivers these to whichever node a route names. */
export const MOVABLE = '10.100.0.0/16';

/** A condition of nftables: the field, `saddr` or `daddr`, has the own address of some node. */
export const isOfANode = (field: string): string => `ip ${field} & 255.255.0.255 == 10.0.0.10`;
