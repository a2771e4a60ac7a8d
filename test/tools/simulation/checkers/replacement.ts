/** A replacement takes no part in an election while its replica still shows the earlier machine. */
import type { RaftMessage } from '../../../../src/raft/types.ts';
import type { Report } from './report.ts';

/** `known`: the key that the sender's replica has under the sender's name. */
type Keys = { readonly own: string; readonly known: string | undefined };

export function checkReplacement(
  report: Report,
  message: RaftMessage,
  { own, known = own }: Keys,
): void {
  const { kind, from } = message;
  const votes =
    kind === 'pre-vote' || kind === 'vote' || (kind === 'vote-reply' && message.granted);
  if (votes && known !== own)
    report('no vote for an earlier machine', from, `${kind} in the place of ${known}`);
}
