/**
 * Runs a server's program on its settings beside the running server, as the service's user. The program gets a
 * directory of its own in place of the data. Links in it make the relative paths of the settings work.
 */
import type { Completion } from '../../linux/process/run.ts';
import type { Site } from './port.ts';
import { randomPassword, type Setup } from './setup.ts';

export type Trial = {
  /** Patterns for the entries of the service's directory that get no link. */
  readonly leftOut: readonly string[];
  /** Shell text that adds files to the working directory. $data is the service's directory. */
  readonly prepare?: string;
  readonly argv: (directory: string) => readonly string[];
};

/** As env(1) and timeout(1) do, the script ends with this status or a higher one if the program has not answered. */
const NO_ANSWER = 124;
const LONGEST_TRIAL_SECONDS = 30;
/** A path may begin with `..`, so the parent has links too. $0 is that parent, and $2 has the tests of find(1). */
const script = (prepare: string) => `data=$1 left=$2; shift 2; trap 'rm -rf "$0"' EXIT
link() { head -zn1000 | xargs -0r ln -st "$1"; }
mkdir -m700 "$0" "$0/.data" && cd "$0/.data" || exit ${NO_ANSWER}
find "$data/.." -mindepth 1 -maxdepth 1 -print0 2> /dev/null | link ..
(set -f; IFS='
'; find "$data/" -mindepth 1 -maxdepth 1 $left -print0) | link .
{ ${prepare}; } || exit ${NO_ANSWER}
cd /; timeout --foreground --signal=KILL ${LONGEST_TRIAL_SECONDS} "$@"`;

/** Its output names the service's directory in place of its own. Null: the program has not answered. */
export async function runTrial(
  site: Site,
  setup: Setup,
  { leftOut, prepare = 'true', argv }: Trial,
): Promise<Completion | null> {
  const parent = `${site.run}/trial.${randomPassword().slice(0, 8)}`;
  const directory = `${parent}/.data`;
  const tests = leftOut.flatMap((pattern) => ['!', '-name', pattern]).join('\n');
  const command = ['sh', '-c', script(prepare), parent, site.directory, tests];
  const completion = await setup.ask(...command, ...argv(directory));
  const { status, stdout, stderr } = completion;
  if (status === null || status >= NO_ANSWER) return null;
  const real = (text: string) => text.replaceAll(directory, site.directory);
  return { ...completion, stdout: real(stdout), stderr: real(stderr) };
}
