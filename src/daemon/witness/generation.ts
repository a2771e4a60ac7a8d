/**
 * The name of a witness's generation begins with the cluster's identity. The creator's peer id alone does not show
 * whose a record is, because a copy of a cluster may have got the same node keys.
 */

const MARK = '.';

/** `serial` is unique within the cluster. */
export function generationName(identity: string | undefined, serial: string): string {
  return identity === undefined ? serial : `${identity}${MARK}${serial}`;
}

/** A record that went back in time has no generation, and may be anybody's. */
export function isOfAnotherCluster(identity: string | undefined, generation: string | null) {
  if (generation === null) return false;
  return identity !== (generation.includes(MARK) ? generation.split(MARK)[0] : undefined);
}
