/**
 * The [ledger](../../../../src/demo/ledger/README.md) behind a virtual MAC. It starts at once, so it shows Holdfast's
 * own times.
 */
import { LEDGER_PORT, LEDGER_PROGRAM, ledgerApplication } from '../lab-config.ts';
import { dialogueSession } from './sessions.ts';
import { READ_LIMIT_MS, type Resource, type Workload } from './workload.ts';

export const ledger: Workload = {
  name: 'ledger',
  needs: {},
  program: ({ address }) => `^${LEDGER_PROGRAM} ${address}:`,
  define: async ({ address, directory, index }) => ({
    resources: [
      { type: 'virtual-mac', parent: 'eth3', mac: `02:00:5e:10:00:0${index + 1}` },
      { type: 'floating-ip', address: `${address}/24`, on: 'virtual-mac' },
      { ...ledgerApplication(address, directory), type: 'application' },
    ],
  }),
  thinkMs: 10,
  silentPort: LEDGER_PORT,
  connect: ({ lab, address }, limitMs) =>
    dialogueSession(
      lab,
      {
        argv: ['busybox', 'nc', address, `${LEDGER_PORT}`],
        request: (receipt) =>
          JSON.stringify({ op: 'append', client: receipt, seq: 1, payload: 'x' }),
      },
      limitMs,
    ),
  read: ({ directory }, owner) => owner.ok(`cat ${directory}/ledger`, READ_LIMIT_MS),
};

/** The ledger, with further keys in the definition of its group. */
export function ledgerWith(keys: object): Workload {
  return { ...ledger, define: async (place) => ({ ...(await ledger.define(place)), keys }) };
}

/** The ledger's group has one more resource. */
export function ledgerBeside(resource: Resource): Workload {
  return {
    ...ledger,
    async define(place) {
      const group = await ledger.define(place);
      return { ...group, resources: [...group.resources, resource] };
    },
  };
}
