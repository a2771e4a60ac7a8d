/** Tries each way that the encrypted data of this node may take, for `holdfast doctor`. */
import { encryptedPeers } from '../../cluster/encryption.ts';
import { problemOf } from '../../daemon/mirror/io/mirror-world.ts';
import { daemonsOn } from '../../daemon/questions/encryption.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import type { EncryptionTrial } from '../api/operator.ts';

/** Mirrors and locks can both change to any interconnect. */
export function encryptionTrials({ driver, encryption }: Runtime): Promise<EncryptionTrial[]> {
  const { node: self, interconnects } = driver.config;
  const trials = encryptedPeers(driver.replica.state, self).flatMap((node) =>
    interconnects.flatMap((interconnect) => {
      const daemons = daemonsOn(driver, node, interconnect);
      if (daemons === null) return [];
      return encryption
        .tryWith(node, daemons)
        .then(() => null, problemOf)
        .then((problem) => ({ node, interconnect, problem }));
    }),
  );
  return Promise.all(trials);
}
