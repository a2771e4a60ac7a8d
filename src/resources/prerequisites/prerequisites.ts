/**
 * Keeps a recent survey of each group, for the eligibility of a standby and for the monitor of an address.
 *
 * A survey starts programs and may wait for a name service. So it is repeated seldom, and in the background. Peers
 * learn only the code of a lack, so the log has the details.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../lib/clock.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import { type HostFacts, hostFacts } from './host-facts.ts';
import { type Lack, type Needs, type Survey, survey, surveyCommands } from './survey.ts';

export type PrerequisitesOptions = {
  readonly clock: Clock;
  readonly log: (line: string) => void;
  readonly facts?: () => HostFacts;
};

type Role = Parameters<typeof survey>[2];
type Entry = {
  readonly resources: Needs['resources'];
  readonly role: Role;
  last: Survey;
  /** When the facts of the last survey were new. */
  atMs: Millis;
  running: Promise<void> | null;
};

export const SURVEY_EVERY_MS: Millis = 30_000;
/** While something lacks. The operator should soon see that a repair has worked. */
export const SURVEY_AGAIN_MS: Millis = 10_000;
/** A new group waits this long for its first survey, so that its first owner is chosen well. */
export const FIRST_WAIT_MS: Millis = 500;

export class Prerequisites {
  readonly #options: PrerequisitesOptions;
  readonly #entries = new Map<GroupId, Entry>();
  #round: { readonly facts: HostFacts; readonly atMs: Millis } | null = null;

  constructor(options: PrerequisitesOptions) {
    this.#options = options;
  }

  /** Never rejects. It waits only for the first survey of a definition. */
  async ofStandby(needs: Needs): Promise<Survey> {
    const before = this.#entries.get(needs.group);
    const entry = this.#refresh(needs, 'standby');
    if (entry.resources !== before?.resources) {
      const work = async () => await entry.running;
      const { clock } = this.#options;
      await withDeadline({ clock, timeoutMs: FIRST_WAIT_MS, work, late: () => null });
    }
    return entry.last;
  }

  /** As `surveyCommands`, with new facts. */
  ofCommands(needs: Needs, starting: Needs['resources']): Promise<readonly Lack[]> {
    return surveyCommands(needs, starting, (this.#options.facts ?? hostFacts)());
  }

  ofOwner(needs: Needs): Survey {
    return this.#refresh(needs, 'owner').last;
  }

  #refresh(needs: Needs, role: Role): Entry {
    const { group, resources } = needs;
    const before = this.#entries.get(group);
    const isSame = before !== undefined && isDeepStrictEqual(before.resources, resources);
    const kept = isSame ? { ...before, last: { ...before.last, lacks: [] } } : null;
    const entry: Entry =
      isSame && before.role === role
        ? before
        : { resources, last: { lacks: [] }, ...kept, role, atMs: -Infinity, running: null };
    this.#entries.set(group, entry);
    const now = this.#options.clock.now();
    const everyMs = entry.last.lacks.length > 0 ? SURVEY_AGAIN_MS : SURVEY_EVERY_MS;
    if (entry.running !== null || now - entry.atMs < everyMs) return entry;
    // A group that has just left this node must not find its own ports in an earlier round.
    const hasLeft = before?.role === 'owner' && role === 'standby';
    if (this.#round === null || hasLeft || now - this.#round.atMs >= SURVEY_AGAIN_MS) {
      this.#round = { facts: (this.#options.facts ?? hostFacts)(), atMs: now };
    }
    entry.atMs = this.#round.atMs;
    entry.running = this.#survey(entry, needs, this.#round.facts);
    return entry;
  }

  async #survey(entry: Entry, needs: Needs, facts: HostFacts): Promise<void> {
    const { log } = this.#options;
    const found = await survey(needs, facts, entry.role).catch((error: unknown): Survey => {
      log(`cannot check what ${needs.group} needs: ${String(error)}`);
      return { lacks: [] };
    });
    for (const { resource, code, detail } of found.lacks) {
      if (!entry.last.lacks.some((old) => old.detail === detail))
        log(`${resource} of ${needs.group}: ${code}: ${detail}`);
    }
    entry.last = found;
    entry.running = null;
  }
}
