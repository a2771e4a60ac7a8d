/** Checks what the groups need of this machine: users, programs, free ports and an open firewall. */

import { servicesOf } from '../../cluster/data-past.ts';
import { resolveGroup } from '../../cluster/parameters.ts';
import { volumesUsedBy } from '../../cluster/volume-queries.ts';
import { isProblemCode } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { OF_FILES } from '../../lib/standby-warnings.ts';
import type { GroupStatus } from '../../operator/api/operator.ts';
import { hasHiddenValues } from '../../operator/server/disclosure.ts';
import { type HostFacts, hostFacts } from '../../resources/prerequisites/host-facts.ts';
import {
  type Lack,
  type Needs,
  resourcesBeside,
  survey,
  writersOf,
} from '../../resources/prerequisites/survey.ts';
import { readRemarks } from '../../resources/services/remarks.ts';
import { type Defined, resourcesOf } from './disks.ts';
import { type Findings, findingsOf } from './finding.ts';

type Groups = readonly Pick<GroupStatus, 'group' | 'owner' | 'preflight'>[];

/** A node has this verdict for a moment after each move. */
const PASSING = 'RESOURCE_HELD';

const { good, unknown, warning, failure } = findingsOf('services');

export async function examinePrerequisites(
  defined: Defined | null,
  status: { readonly groups: Groups } | null,
  host: HostFacts = hostFacts(),
): Promise<Findings> {
  if (!defined?.groups.length || defined.groups.some(hasHiddenValues)) return [];
  const { clusterId, node, groups, volumes = [] } = defined;
  const all = groups.map(async (definition) => {
    const { group, resources } = resolveGroup(definition, node);
    const beside = resourcesBeside(group, node, (name) =>
      groups.find((candidate) => candidate.group === name),
    );
    const used = volumesUsedBy({ resources: [...resources, ...beside] });
    const volumeDirectories = Object.fromEntries(
      volumes
        .filter(({ volume }) => used.includes(volume))
        .map(({ volume, filesystem }) => [volume, filesystem.directory]),
    );
    const needs = { clusterId, group, resources, beside, volumeDirectories };
    const known = status?.groups.find((candidate) => candidate.group === group);
    const { lacks } = await survey(needs, host, known?.owner === node ? 'owner' : 'standby');
    const own = [
      ...lacks.map(({ resource, code, detail, isCertain }) =>
        (isCertain ? failure : warning)(
          `${resource} of ${group}: ${detail}`,
          PROBLEMS[code].remedy,
        ),
      ),
      ...(known?.owner === node ? await remarksAbout(needs) : []),
      ...verdictsAbout(known, node, lacks),
    ];
    const others = known?.preflight.filter(({ code }) => code === 'USER_DIFFERS') ?? [];
    return others.length === 0 ? own : [...own, await differing(needs, others, host)];
  });
  const found = (await Promise.all(all)).flat();
  if (resourcesOf(defined, 'floating-ip').length > 0 && (await host.firewall()) === null) {
    return [
      ...found,
      unknown('cannot read the firewall', 'install nftables, and run this as root'),
    ];
  }
  return found.length > 0 ? found : [good('the groups lack no user, program or port here')];
}

/** What the daemon's own check has found here, and on which nodes the local files differ. */
function verdictsAbout(known: Groups[number] | undefined, self: string, told: readonly Lack[]) {
  return (known?.preflight ?? []).flatMap(({ node, eligible, code, detail }) => {
    if (code === null || !isProblemCode(code) || detail === undefined) return [];
    const isOwn = node === self && code !== PASSING;
    if (!(isOwn || OF_FILES.includes(code)) || told.some((lack) => lack.code === code)) return [];
    const what = eligible ? `may not work on ${node}` : `cannot start on ${node}`;
    const text = `${known?.group} ${what}: ${code} (${detail})`;
    return (eligible ? warning : failure)(text, PROBLEMS[code].remedy);
  });
}

async function remarksAbout({ group, resources }: Needs): Promise<Findings> {
  const remedy = 'correct or remove that setting; see docs/configure/recipes.md';
  const all = servicesOf({ resources }).map(async ({ name }) =>
    (await readRemarks(group, name)).map((remark) =>
      warning(`${name} of ${group}: ${remark}`, remedy),
    ),
  );
  return (await Promise.all(all)).flat();
}

async function differing(needs: Needs, others: Groups[number]['preflight'], host: HostFacts) {
  const users = [...new Set(writersOf(needs))].map(
    async (user) => `${user} is ${await host.ids(user)}`,
  );
  const nodes = others.map(({ node }) => node).join(', ');
  const text = `a user of ${needs.group} has a different uid or gid on ${nodes} than on the owner`;
  const here = (await Promise.all(users)).join(', ');
  return warning(`${text}; here ${here}`, PROBLEMS.USER_DIFFERS.remedy);
}
