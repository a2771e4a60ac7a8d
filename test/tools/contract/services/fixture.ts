/**
 * What the contract suite must know about a type of service.
 *
 * A script is text for `sh -e`, and runs as root. It gets `$ip`, the mount point `$disk`, the service's directory
 * `$data`, the directory of its sockets `$run`, and `$home`, a directory on the local disk.
 */
import type { Service } from '../../../../src/resources/service/port.ts';
import type { Needs } from '../../sandbox/packages.ts';

export type ServiceFixture = {
  readonly service: Service;
  readonly needs: Needs;
  /** A directory that the program dictates. The disk is mounted on its parent. */
  readonly fixedDirectory?: string;
  /** Lets the client in, while the service runs on new data. */
  readonly admit: string;
  /** Stores `$word` through a real client. Status 0 is the acknowledgement. */
  readonly write: string;
  /** Prints all stored words. */
  readonly read: string;
  /** The usual hardening, applied while the service runs. The client must still get in after a restart. */
  readonly harden: string;
  /** Sets a limit of about ten clients for the next start. Without it, the test limits the file descriptors. */
  readonly limitClients?: string;
};

export const CURL = "curl -sSf --noproxy '*'";
