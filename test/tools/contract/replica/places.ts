/** The names, paths and addresses of the contract. Each machine has its own namespaces, so both use the same ones. */
export const GROUP = 'shop';
export const RESOURCE = 'database';
export const DISK = '/srv';
export const LEG = `${DISK}/shop`;
export const DATA = `${LEG}/data`;
export const RUN = `/run/holdfast.${GROUP}/${RESOURCE}`;
export const FLOATING = '10.99.3.100';
export const HOSTS = { node1: '10.99.1.1', node2: '10.99.1.2' } as const;

export type NodeName = keyof typeof HOSTS;
