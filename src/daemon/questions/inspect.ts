/** Answers an operator's question from this machine's disks, log files and journal. */
import { join } from 'node:path';
import { nameChooser } from '../../cluster/disk-names.ts';
import { resolveParameters } from '../../cluster/parameters.ts';
import { groupOf } from '../../cluster/queries.ts';
import { listDisks } from '../../linux/disk/known-disks.ts';
import { ProgramLog } from '../../linux/process/program-log.ts';
import { readJournal, readLog } from '../../linux/process/read-output.ts';
import { MOST_DISKS, type Question, type Reply } from '../../mesh/question.ts';
import { homeOf } from '../../resources/programs/process-home.ts';
import type { NodeContext } from '../context.ts';

export async function inspect(
  { config, replica }: NodeContext,
  logDirectory: string,
  question: Extract<Question, { kind: 'disks' | 'output' }>,
): Promise<Reply> {
  if (question.kind === 'disks')
    return {
      kind: 'disks',
      disks: (await listDisks(nameChooser(replica.state))).slice(0, MOST_DISKS),
    };
  const { group, resource: name, cursor } = question;
  // Only committed names become a path.
  const resource = groupOf(replica.state, group)?.definition.resources.find(
    (candidate) => candidate.name === name,
  );
  if (resource === undefined)
    return { kind: 'failed', detail: `it knows no resource ${name} of ${group}` };
  if (resource.type === 'systemd') {
    const { unit } = resolveParameters(resource, config.node).parameters;
    return { kind: 'output', ...(await readJournal(String(unit), cursor)) };
  }
  const path = join(logDirectory, homeOf({ ...config, group, name }).log);
  return { kind: 'output', ...(await readLog(ProgramLog.at(path), cursor)) };
}
