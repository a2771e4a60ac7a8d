/** `holdfast show` prints the definitions of groups and volumes as a file that `holdfast apply` takes. */

import { Document, isScalar, visit } from 'yaml';
import { allVolumes } from '../../cluster/volume-queries.ts';
import { writtenGroup, writtenVolume } from '../../config/written.ts';
import { HoldfastError } from '../../lib/error.ts';
import { hasHiddenValues } from '../../operator/server/disclosure.ts';
import { type CommandContext, printResult, renderStaleness, snapshotOf } from '../command.ts';

export async function show(context: CommandContext, group: string | undefined) {
  const answer = await snapshotOf(context);
  const all = Object.values(answer.data.state.groups);
  const shown = all.filter(({ definition }) => group === undefined || definition.group === group);
  const volumes = allVolumes(answer.data.state)
    .map(({ definition }) => definition)
    .filter(({ volume }) => group === undefined || volume === group);
  if (group !== undefined && shown.length + volumes.length === 0)
    throw new HoldfastError('UNKNOWN_GROUP', { group });
  // Applying the running definition would cancel a pending one.
  const definitions = shown.map((shownGroup) => (shownGroup.pending ?? shownGroup).definition);
  const data = {
    ...(volumes.length > 0 && { volumes: volumes.map(writtenVolume) }),
    groups: definitions.map((shownGroup) => writtenGroup(shownGroup)),
  };
  const document = new Document(data, { aliasDuplicateObjects: false });
  visit(document, {
    Seq: (_, list) => void Object.assign(list, { flow: list.items.every(isScalar) }),
  });
  const notes = renderStaleness(context.terminal, answer).filter((line) => line !== '');
  if (shown.some((shownGroup) => shownGroup.pending))
    notes.push('A change in here waits until its group stops.');
  if ([...definitions, { resources: volumes.map(({ disk }) => disk) }].some(hasHiddenValues))
    notes.push('Only admins see the values of parameters.');
  const text = document.toString({ lineWidth: 0, flowCollectionPadding: false }).slice(0, -1);
  return printResult(context, { ...answer, data }, [...notes.map((note) => `# ${note}`), text]);
}
