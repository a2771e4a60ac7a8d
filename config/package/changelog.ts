/** Turns `docs/changelog.md` into the format of deb-changelog(5). */
export const MAINTAINER = 'Holdfast maintainers <holdfast@example.org>';

export function debianChangelog(markdown: string): string {
  const sections = markdown.split(/^## /m).slice(1);
  const releases = sections.filter((section) => !section.startsWith('Unreleased\n'));
  return releases.map(entry).join('\n');
}

function entry(section: string): string {
  const [, version, day, list] = /^(\S+) \((\d{4}-\d\d-\d\d)\)\n\n(- .+)/s.exec(section) ?? [];
  if (day === undefined || list === undefined)
    throw new Error('Each release in the changelog needs "## VERSION (YYYY-MM-DD)" and a list');
  return [
    `holdfast (${version}) unstable; urgency=medium`,
    list.trim().replace(/^-/gm, '*').replace(/^/gm, '  '),
    ` -- ${MAINTAINER}  ${new Date(day).toUTCString().replace('GMT', '+0000')}\n`,
  ].join('\n\n');
}
