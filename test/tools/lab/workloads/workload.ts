/**
 * A workload is a service and its real clients. A client stores *receipts*, which are words such as `receipt-12-end`.
 * Each receipt that the service has acknowledged must be there after any fault.
 */
import type { Needs } from '../../sandbox/packages.ts';
import type { Lab, Machine } from '../lab.ts';
import type { WatchedGroup } from '../recording/record.ts';

export type Resource = { readonly type: string; readonly [parameter: string]: unknown };

/** One use of a workload in a cluster. */
export type Place = {
  readonly lab: Lab;
  readonly group: string;
  /** Counts the groups from 0. */
  readonly index: number;
  /** Where the clients connect. */
  readonly address: string;
  /** Where the group's file system is mounted. */
  readonly directory: string;
};

/** A place whose service runs. `secret` is what `admit` has printed last. */
export type Service = Place & { readonly secret: string };

/** A group without its storage, which the set-up adds. */
export type ServiceGroup = {
  /** Keys of the group, such as `wait-for-lease`. */
  readonly keys?: object;
  readonly mountOptions?: readonly string[];
  /** They follow the file system. */
  readonly resources: readonly Resource[];
};

/** A client. After a rejected write it is closed, and a new one begins. */
export type Session = {
  /** Resolves when the service has acknowledged the receipt. */
  write(receipt: string): Promise<void>;
  close(): void;
};

export type Workload = {
  readonly name: string;
  /** Installed on the host, whose files the nodes see. */
  readonly needs: Needs;
  /** The service needs a kernel for each node. */
  readonly needsGuests?: true;
  /** A mount point that the program dictates. */
  readonly fixedDirectory?: string;
  /** Only for a routed network. Clients connect to `entrance`. For the others, see `WatchedGroup`. */
  readonly route?: {
    readonly entrance: string;
    readonly addresses: readonly string[];
    readonly lagMs: number;
  };
  /** See `WatchedGroup.program`. */
  program(place: Place): string | null;
  /** What the checker `outages` may ask of this group beyond the usual. */
  readonly recorded?: Pick<WatchedGroup, 'hangNoticedMs' | 'applications'>;
  /** Called once, before any daemon runs. */
  prepare?(lab: Lab): void | Promise<void>;
  /** Shell text for each node after each boot. */
  readonly afterBoot?: string;
  define(place: Place): Promise<ServiceGroup>;
  /** Shell text that lets the clients in, on the first owner. Its last word of output is their secret. */
  admit?(place: Place): string;
  /** A pause after each write. A client that starts a program for each write needs more of the host. */
  readonly thinkMs: number;
  /** The TCP port, if the service leaves a client alone for a while that sends nothing, and can stop beside it. */
  readonly silentPort?: number;
  /** `limitMs` bounds one write. */
  connect(service: Service, limitMs: number): Session;
  /** A program on the clients' network that only keeps the service busy. It is started again whenever it ends. */
  load?(service: Service): readonly string[];
  /** Returns a text that has all stored receipts. Rejects if the data contradict themselves. */
  read(service: Service, owner: Machine): Promise<string>;
  /** The same from a copy of the service that is restored from its archive, after all writes so far. */
  restore?(service: Service, owner: Machine): Promise<string>;
  /** The service stores a write where `read` finds it only some time after the acknowledgement. */
  readonly deliversLater?: true;
};

export const RECEIPT = /receipt-\d+-end/g;
export const READ_LIMIT_MS = 120_000;

export const receiptOf = (number: number): string => `receipt-${number}-end`;
/** Whether this receipt is the one of each `count` that also causes upkeep, such as the rewrite of a table. */
export const isEach = (count: number, receipt: string): boolean =>
  Number(receipt.split('-')[1]) % count === 0;
