/** What can be undone without the daemon: plain data for the guardian, executed by `linux/undo.ts`. */

import type { Route } from './network/route-message.ts';
import type { Rule } from './network/rules.ts';

export type Teardown = Step & {
  /** A failure of this step needs no reset, usually because the next owner fences the disk of this resource. */
  readonly isFenced?: boolean;
  /** It ends an optional application, so neither a proof nor a freeze waits for it. A freeze runs it too. */
  readonly isOptional?: boolean;
};

type Step =
  /** Removes the address from the packet filter's set: it falls silent at once. */
  | { readonly kind: 'block-address'; readonly group: string; readonly address: string }
  | { readonly kind: 'delete-address'; readonly device: string; readonly address: string }
  | { readonly kind: 'delete-link'; readonly device: string }
  | { readonly kind: 'delete-route'; readonly route: Route }
  | ({ readonly kind: 'delete-rule' } & Rule)
  | { readonly kind: 'kill-cgroup'; readonly path: string }
  /** Also leaves the group frozen, because a container engine may still put a process into it. */
  | { readonly kind: 'seal-cgroup'; readonly path: string }
  /** Asks the kernel to freeze the group. This and the next step are only for a freeze, never for a teardown. */
  | {
      readonly kind: 'freeze-cgroup';
      readonly path: string;
      /** The step fails if the group is empty: the resource then is something that no freeze silences. */
      readonly needsProcess?: true;
    }
  /** Makes an empty file, which keeps systemd from starting a unit. */
  | { readonly kind: 'bar-starts'; readonly path: string }
  /** `startTicks` is field 22 of /proc/PID/stat: a reused pid is never killed. */
  | {
      readonly kind: 'kill-process-group';
      readonly pid: number;
      readonly startTicks: number;
    }
  | { readonly kind: 'unmount-lazily'; readonly path: string }
  /** Stops all reading and writing on the GFS2 with this lock table (`disk/gfs2-suspend.ts`). */
  | { readonly kind: 'suspend-volume'; readonly table: string }
  /** Removes the maps of a partition, volume group or LUKS device from these disks (`disk/maps.ts`). */
  | { readonly kind: 'remove-maps'; readonly stem: string; readonly disks: readonly string[] }
  /** A command that exits with 0 when the resource is down. `environment` holds NAME=value strings. */
  | {
      readonly kind: 'run-command';
      readonly argv: readonly string[];
      readonly environment: readonly string[];
      /** Default: the stop timeout of its resource. */
      readonly timeoutMs?: number;
      /** The command runs in this cgroup, which is made for it, and killed after it. */
      readonly cgroup?: string;
    }
  /** Removes the drop-in of a systemd unit. The command `reload` makes systemd read the unit again. */
  | { readonly kind: 'remove-drop-in'; readonly path: string; readonly reload: readonly string[] }
  /** Embedded demo only: withdraw a port from the emulated network segment. */
  | {
      readonly kind: 'withdraw-port';
      readonly segment: string;
      readonly address: string;
      readonly node: string;
    };
