/** What the tests of local paths ask about a service. One machine plays the owner and the standby. */
import type { ServiceRun } from '../support/service-run.ts';

/** The recorded paths below the test's local directory, each with its kind, its rights and its setting. */
export function localNeedsOf({ records, type, home }: ServiceRun): readonly string[] {
  const expected = records.expected(type);
  const needs = (expected.kind === 'recorded' && expected.record.needs) || [];
  return needs
    .filter(({ name }) => name.startsWith(home))
    .map(({ kind, name, rights, of }) => `${kind} ${name.slice(home.length)} ${rights}: ${of}`)
    .toSorted();
}

/** The warning of a standby whose files differ by the shell text `change`. Empty: it has none. */
export async function warningAfter(service: ServiceRun, change: string): Promise<string> {
  await service.act('stop');
  await service.shell(change);
  const { code, detail } = await service.newAgent().preflight(service.definition, service.context);
  return code === null ? '' : `${code}: ${detail.replaceAll(service.home, '')}`;
}
