/** Tells the locks of the mount points which groups exist. It includes those that run here, or may not run here. */
import { allowsNode, policyOf } from '../../../cluster/policy.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { Ports } from '../../world.ts';

const FOLLOW_EVERY_MS: Millis = 500;

export class MountPointWatch {
  readonly #ports: Pick<Ports, 'clock' | 'node' | 'mountPoints'>;
  #cancel = (): void => {};

  constructor(ports: Pick<Ports, 'clock' | 'node' | 'mountPoints'>) {
    this.#ports = ports;
  }

  start(): void {
    const { clock, node, mountPoints } = this.#ports;
    if (mountPoints === undefined) return;
    const groups = Object.values(node.replica.state.groups).map(({ definition }) => ({
      resources: definition.resources,
      mayRunHere: allowsNode(policyOf(definition), node.config.node),
    }));
    void mountPoints.follow(groups, node.groups.isCaughtUp);
    this.#cancel = clock.alarm(FOLLOW_EVERY_MS, () => this.start());
  }

  stop(): void {
    this.#cancel();
  }
}
