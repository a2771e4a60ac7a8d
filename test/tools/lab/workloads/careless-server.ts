/**
 * For a negative control: the program of the workload `container` as a plain application, without the mount option
 * `sync`.
 */
import { appendingServer, container } from './file-services.ts';
import type { Workload } from './workload.ts';

export const carelessServer: Workload = {
  name: 'careless-server',
  needs: {},
  program: () => '^busybox sh -c trap exit TERM',
  define: async ({ address, directory }) => ({
    resources: [
      { type: 'floating-ip', address: `${address}/24` },
      {
        type: 'application',
        recover: ['mkdir', '-p', `${directory}/data`],
        command: ['busybox', 'sh', '-c', appendingServer(`${directory}/data`)],
        readiness: { tcp: `${address}:8080` },
      },
    ],
  }),
  thinkMs: container.thinkMs,
  connect: container.connect,
  read: container.read,
};
