/** The routes of the editor: a group's definition as text, the preview of an edit, and the edit. */
import { Document } from 'yaml';
import { z } from 'zod';
import { type GroupDefinition, revisionSchema } from '../cluster/definition.ts';
import { editText } from '../cluster/edit.ts';
import { groupOf, lookup } from '../cluster/queries.ts';
import { isRevisionOf, revisionOf } from '../cluster/wanted/revisions.ts';
import { faultsToError } from '../config/fault.ts';
import { checkGroups } from '../config/groups-file.ts';
import { shown } from '../config/shown.ts';
import { Source } from '../config/source.ts';
import { changedValues } from '../config/written.ts';
import { yamlText } from '../config/yaml-text.ts';
import { HoldfastError } from '../lib/error.ts';
import type { ApplyAnswer } from '../operator/api/operator.ts';
import { whileGroupExists } from '../operator/results/goals.ts';
import { goalOfChanges, refuseReplaced } from '../operator/results/order-goals.ts';
import { checked } from '../operator/server/http.ts';
import { type Asked, follow, status } from './asked.ts';
import { mistakesOfResource, placedRefusal, refuseOtherSubjects } from './edit-mistakes.ts';

export async function definition({ daemon, name }: Asked) {
  const { state } = (await daemon.get('snapshot', {})).data;
  if (groupOf(state, name) === null) throw new HoldfastError('UNKNOWN_GROUP', { group: name });
  const text = yamlText(new Document(shown(state, name), { aliasDuplicateObjects: false }));
  return { data: { text, revision: revisionOf(state, name) } };
}

const defineBody = z.strictObject({
  text: z.string(),
  dryRun: z.boolean(),
  yes: z.boolean(),
  /** The revision that the editor has loaded or previewed. It protects a text that has no revision of its own. */
  seen: revisionSchema.nullable().optional(),
});

export async function define(asked: Asked) {
  const { daemon, name, body, author } = asked;
  const { text, seen, ...safety } = checked(defineBody, body, 'body');
  const nodes = (await status(asked)).data.members.map(({ node }) => node);
  const source = new Source(name, text);
  const { wanted, faults } = checkGroups(source, nodes);
  if (wanted === null) throw faultsToError(faults);
  const group = refuseOtherSubjects(source, wanted, name);
  const guard = lookup(wanted.revisions ?? {}, name) ?? seen;
  const request = {
    groups: [group],
    ...safety,
    ...(guard !== undefined && { revisions: { [name]: guard } }),
  };
  const { data } = await daemon.post('apply', request, author).catch((error) => {
    throw placedRefusal(source, error);
  });
  const { changes, revisions } = data;
  if (!safety.dryRun) {
    const applied = changes[0]?.definitions?.after ?? group;
    follow(asked, {
      async finish(reach) {
        const lines = await reach(whileGroupExists(name, goalOfChanges(changes, [name])));
        await refuseReplaced(changes, async () => (await daemon.get('snapshot', {})).data.state);
        return lines;
      },
      remarks: async (failure) => ({
        mistakes: failure === null ? [] : mistakesOfResource(source, failure),
        ...(await revisionLeftBy(asked, applied, seen ?? '')),
      }),
    });
  }
  const interrupts = changes.some((change) => change.interrupts);
  return { data: { lines: linesOf(changes), interrupts, previewed: revisions?.[name] } };
}

function linesOf(changes: ApplyAnswer['changes']): readonly string[] {
  return changes.flatMap(({ words, definitions, edit, ...risk }) => {
    const values = definitions ? changedValues(definitions.before, definitions.after) : [];
    return [...(values.length > 0 ? values : words), ...(edit ? [editText(edit, risk)] : [])];
  });
}

/** The current revision, if it is this edit or its rollback. A correction of the same text may replace that one. */
async function revisionLeftBy({ daemon, name }: Asked, applied: GroupDefinition, before: string) {
  const { state } = (await daemon.get('snapshot', {})).data;
  const revision = revisionOf(state, name);
  const isRollback = groupOf(state, name)?.failedEdit?.revision === Number.parseInt(before, 10) + 1;
  return revision !== null && (isRollback || isRevisionOf(revision, applied)) ? { revision } : {};
}
