/** Has the daemon send encrypted packets to each node that shares a mirror or a volume with this one. */
import { encryptedPeers } from '../../cluster/encryption.ts';
import { HoldfastError } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import type { Answer, EncryptionTrial } from '../../operator/api/operator.ts';
import type { ClusterSnapshot } from '../../operator/what-if/what-if.ts';
import type { CommandContext } from '../command.ts';
import { type Finding, type Findings, findingsOf } from './finding.ts';

const { good, unknown, failure } = findingsOf('encryption');

export async function examineEncryption(
  { client }: Pick<CommandContext, 'client'>,
  { answeredBy, data }: Answer<ClusterSnapshot>,
): Promise<Findings> {
  if (encryptedPeers(data.state, answeredBy).length === 0) return [];
  try {
    const trials = await client.call('tryEncryption', {});
    return trials.data.map(checkTrial);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return [unknown(`the encryption was not tried: ${error.message}`, 'run this as root')];
  }
}

export function checkTrial({ node, interconnect, problem }: EncryptionTrial): Finding {
  const way = `${node} on ${interconnect}`;
  if (problem === null) return good(`encrypted packets pass to and from ${way}`);
  const { code, detail } = problem;
  if (code === 'ENCRYPTION_BLOCKED' || code === 'ENCRYPTION_UNAVAILABLE')
    return failure(`${way}: ${detail}`, PROBLEMS[code].remedy);
  return unknown(`${way} was not tried: ${detail}`, `run this again when ${node} answers`);
}
