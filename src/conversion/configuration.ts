/**
 * Converts an early configuration file. It keeps the node's own settings, and leaves the groups and volumes out,
 * because the log has them. Converting the result again changes nothing.
 */
import { stringify } from 'yaml';
import { isMap, pick } from '../config/shape.ts';
import { Source } from '../config/source.ts';
import { writtenTimeouts } from '../config/timeouts.ts';
import { timeoutsInFile } from './timeouts.ts';

const HEAD = `# Converted by \`holdfast cluster recover\` from the file of a release before 0.1.0.
#
# The cluster's log keeps members and groups. \`holdfast show\` prints the groups.
`;
const DROPPED = ['profile', 'times', 'groups', 'volumes'];

/** The keys of `replaced` win over those of the file. A text that is no YAML map comes back unchanged. */
export function convertedFileText(text: string, replaced: object = {}): string {
  const file = new Source('the old file', text).value;
  if (!isMap(file)) return text;
  const timeouts = timeoutsInFile(file);
  const kept = pick(file, (key) => !DROPPED.includes(key));
  const content = {
    ...kept,
    ...(timeouts && { timeouts: writtenTimeouts(timeouts) }),
    ...replaced,
  };
  return `${HEAD}\n${stringify(content)}`;
}
