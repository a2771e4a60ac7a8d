/**
 * Compares the local files of each group with those of the node that has last served it, and answers the same questions
 * of other nodes. `resources/local-files/README.md` has the rules.
 *
 * Each state of a node's files has a random *version*. A regular look only asks for that version, and the files are
 * compared again when it has changed on either node.
 */
import { FILES_LEVEL } from '../../../cluster/level.ts';
import { groupOf } from '../../../cluster/queries.ts';
import type { GroupState } from '../../../cluster/state.ts';
import { isEqual } from '../../../lib/equal.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../../../lib/ids.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import { FILES_PER_PAGE, type Question, type Reply } from '../../../mesh/question.ts';
import { OK, type Outcome } from '../../../resources/agent.ts';
import { Blinding } from '../../../resources/local-files/blinding.ts';
import {
  type ComparedFile,
  judgeFiles,
  judgeUnread,
} from '../../../resources/local-files/difference.ts';
import type { Fingerprints, Reading } from '../../../resources/local-files/fingerprints.ts';
import { basisOf, listingOf, mayHaveLocalFiles } from '../../../resources/local-files/listing.ts';
import { mountsOf, resourcesBeside } from '../../../resources/prerequisites/survey.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { contextOf } from '../group-context.ts';

/** The pause between two looks at a group. With many groups, a node makes at most ten looks a second. */
const LOOK_EVERY_MS: Millis = 5_000;
const PAUSE_PER_GROUP_MS: Millis = 100;
const LISTING_LIMIT_MS: Millis = 4_000;

type ComparisonPorts = Pick<
  Ports,
  'agents' | 'clock' | 'dataRecords' | 'fingerprints' | 'node' | 'post' | 'secret'
> & { ask(to: NodeId, question: OfKind<Question, 'files'>): Promise<OfKind<Reply, 'files'>> };

type FilesQuestion = OfKind<Question, 'files' | 'compare-files'>;

export const isAboutFiles = (question: Question): question is FilesQuestion =>
  question.kind === 'files' || question.kind === 'compare-files';

type OwnFiles = Reading & { readonly version: string; readonly blinding: Blinding };

/** It counts until another epoch has served. */
type Reference = { readonly node: NodeId; readonly servedEpoch: Epoch };

type Verdict = {
  readonly outcome: Outcome;
  /** The versions that were compared. */
  readonly own: string;
  readonly theirs: string;
};

type Entry = {
  readonly fingerprints: Pick<Fingerprints, 'read'>;
  own: OwnFiles | null;
  reference: Reference | null;
  verdict: Verdict | null;
  /** The basis and the reference of the last look, and its time. */
  looked: { readonly subject: string; readonly atMs: Millis } | null;
};

export class FileComparison {
  readonly #ports: ComparisonPorts;
  readonly #entries = new Map<GroupId, Entry>();
  readonly #reads = new SingleFlight<OwnFiles>();
  readonly #comparisons = new SingleFlight<void>();

  constructor(ports: ComparisonPorts) {
    this.#ports = ports;
  }

  /** For each preflight check. It begins a comparison if one is due, and does not wait for it. */
  look(name: GroupId): void {
    const [group, entry] = this.#find(name);
    if (entry === null) return;
    const subject = `${basisOf(group)} ${this.#referenceOf(group, entry)}`;
    const now = this.#ports.clock.now();
    const pauseMs = Math.max(LOOK_EVERY_MS, PAUSE_PER_GROUP_MS * this.#entries.size);
    if (entry.looked?.subject === subject && now - entry.looked.atMs < pauseMs) return;
    entry.looked = { subject, atMs: now };
    void this.#compare(name);
  }

  /** A warning, or OK if no difference is known. */
  verdictOn(name: GroupId): Outcome {
    return this.#entries.get(name)?.verdict?.outcome ?? OK;
  }

  async answer(question: FilesQuestion): Promise<Reply> {
    const { group: name } = question;
    if (question.kind === 'compare-files') {
      // A comparison that is under way may have read the files before the operator's last edit.
      await this.#compare(name);
      await this.#compare(name);
      return { kind: question.kind, code: this.verdictOn(name).code };
    }
    const [group, entry] = this.#find(name);
    if (entry === null || basisOf(group) !== question.basis)
      return { kind: 'failed', detail: 'it has another definition of the group' };
    const { from = null, points = [] } = question;
    // All pages belong to the version that the asking node has just been told.
    const own = (from === null ? null : entry.own) ?? (await this.#read(group, entry));
    const page = from === null ? [] : own.files.slice(from, from + FILES_PER_PAGE);
    return {
      kind: question.kind,
      version: own.version,
      count: own.files.length,
      files: page.map(({ digest, ...file }) => ({
        ...file,
        point: own.blinding.blind(file.path, digest),
      })),
      points: points.map((point) => own.blinding.reblind(point)),
    };
  }

  /** Never rejects. */
  #compare(name: GroupId): Promise<void> {
    return this.#comparisons.ask(name, async () => {
      const before = this.verdictOn(name);
      // The last verdict stands if the reference is dead, or has not applied an edit yet.
      await this.#renewVerdict(name).catch(() => undefined);
      if (!isEqual(before, this.verdictOn(name)))
        this.#ports.post({ kind: 'files-compared', group: name });
    });
  }

  async #renewVerdict(name: GroupId): Promise<void> {
    const [group, entry] = this.#find(name);
    const node = entry && this.#referenceOf(group, entry);
    if (entry === null || node === null) return;
    const own = await this.#read(group, entry);
    if (entry.verdict?.own !== own.version) entry.verdict = null;
    const about = { kind: 'files', group: name, basis: basisOf(group) } as const;
    const { version, count } = await this.#ports.ask(node, about);
    if (entry.verdict?.theirs === version) return;
    const [here, there]: [ComparedFile[], ComparedFile[]] = [[], []];
    const blinding = new Blinding();
    for (let from = 0; from < Math.max(count, own.files.length); from += FILES_PER_PAGE) {
      const page = own.files.slice(from, from + FILES_PER_PAGE);
      const points = page.map(({ path, digest }) => blinding.blind(path, digest));
      const reply = await this.#ports.ask(node, { ...about, from, points });
      if (reply.version !== version) return;
      here.push(...page.map((file, at) => ({ ...file, point: reply.points[at] ?? '' })));
      there.push(...reply.files.map((file) => ({ ...file, point: blinding.reblind(file.point) })));
    }
    const difference = judgeFiles(here, there, node);
    const outcome = difference.code === null ? judgeUnread(own.unread) : difference;
    entry.verdict = { outcome, own: own.version, theirs: version };
  }

  /** Null: there is none, or it is this node. */
  #referenceOf({ owner, phase, servedEpoch }: GroupState, entry: Entry): NodeId | null {
    const hasServed = owner !== null && (phase === 'serving' || servedEpoch === 0);
    if (hasServed) entry.reference = { node: owner, servedEpoch };
    const { node, servedEpoch: epoch } = entry.reference ?? {};
    if (node !== undefined && node !== this.#ports.node.config.node && epoch === servedEpoch)
      return node;
    entry.verdict = null;
    return null;
  }

  #read(group: GroupState, entry: Entry): Promise<OwnFiles> {
    return this.#reads.ask(group.definition.group, async () => {
      const { files, unread } = await entry.fingerprints.read(await this.#listing(group));
      if (entry.own?.unread !== unread || !isEqual(entry.own.files, files))
        entry.own = { files, unread, version: this.#ports.secret(), blinding: new Blinding() };
      return entry.own;
    });
  }

  async #listing(group: GroupState) {
    const { agents, node } = this.#ports;
    const context = contextOf(node, group);
    const action = {
      ...context,
      dataRecords: this.#ports.dataRecords(context),
      signal: AbortSignal.timeout(LISTING_LIMIT_MS),
    };
    const found = await Promise.all(
      context.resources.map(
        (resource) => agents.get(resource.type)?.localFiles?.(resource, action) ?? [],
      ),
    );
    const find = (name: GroupId) => groupOf(node.replica.state, name)?.definition;
    const beside = resourcesBeside(context.group, context.node, find);
    return listingOf(group, found.flat(), mountsOf({ ...context, beside }));
  }

  /** The entry is null if nothing can be compared. A daemon of an older release would not know the questions. */
  #find(name: GroupId): readonly [GroupState, Entry] | readonly [null, null] {
    const { fingerprints, node, agents } = this.#ports;
    const { state } = node.replica;
    const group = groupOf(state, name);
    const isPossible = fingerprints !== undefined && state.level >= FILES_LEVEL;
    if (!isPossible || group === null || !mayHaveLocalFiles(group, agents)) {
      this.#entries.delete(name);
      return [null, null];
    }
    const unknown = { own: null, reference: null, verdict: null, looked: null };
    const create = (): Entry => ({ fingerprints: fingerprints(), ...unknown });
    return [group, this.#entries.getOrInsertComputed(name, create)];
  }
}
