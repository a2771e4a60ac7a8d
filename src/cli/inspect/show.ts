/** `holdfast show` prints the definitions of groups and volumes as a file that `holdfast apply` takes. */

import { Document, isMap, isScalar, visit } from 'yaml';
import { groupOf } from '../../cluster/queries.ts';
import { newestOf } from '../../cluster/wanted/revisions.ts';
import { shown, shownNames } from '../../config/shown.ts';
import { yamlText } from '../../config/yaml-text.ts';
import { hasHiddenValues } from '../../operator/server/disclosure.ts';
import { type CommandContext, printResult, renderStaleness, snapshotOf } from '../command.ts';

/** It reads the snapshot, which a read-only user may ask for too. */
export async function show(context: CommandContext, name: string | undefined) {
  const answer = await snapshotOf(context);
  const { state } = answer.data;
  const data = shown(state, name);
  const names = shownNames(state, name);
  const notes = renderStaleness(context.terminal, answer).filter((line) => line !== '');
  if (names.some((each) => groupOf(state, each)?.pending))
    notes.push('A change in here waits until its group stops.');
  const isAnyHidden = names
    .flatMap((each) => newestOf(state, each)?.definition ?? [])
    .some((each) => hasHiddenValues('group' in each ? each : { resources: [each.disk] }));
  if (isAnyHidden) notes.push('Only admins see the values of parameters.');
  const lines = context.json ? [] : [...notes.map((note) => `# ${note}`), yamlOf(data)];
  return printResult(context, { ...answer, data }, lines);
}

function yamlOf(data: object): string {
  const document = new Document(data, { aliasDuplicateObjects: false });
  visit(document, {
    Seq: (_, list) => void Object.assign(list, { flow: list.items.every(isScalar) }),
  });
  // On one line, so that `grep -v revision` makes a file for version control.
  const revisions = document.get('revisions');
  if (isMap(revisions)) revisions.flow = true;
  return yamlText(document, { flowCollectionPadding: false }).slice(0, -1);
}
