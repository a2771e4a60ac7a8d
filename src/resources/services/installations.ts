/** Remembers what this node has for the services of one type, so that their regular checks start no program. */
import {
  acceptedNode,
  type DataRecord,
  type ExpectedData,
  type Need,
  type Sorting,
} from '../../cluster/service-data.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { asServiceUser } from '../../linux/process/user.ts';
import { OK, type Outcome } from '../agent.ts';
import {
  choose,
  type Installation,
  type Named,
  NOTHING_INSTALLED,
  readInstallation,
} from './installation.ts';
import { judgeStandby, type Lack, missingHere } from './needs.ts';
import { as, type Service, type Site } from './port.ts';
import { Recent } from './recent.ts';
import { Setup } from './setup.ts';

/** A path may lie on a network file system that hangs. */
const NEEDS_TIMEOUT_MS: Millis = 30_000;

/** This node, and what the cluster expects of the data. */
type Candidate = { readonly node: NodeId; readonly expected: ExpectedData | undefined };

export class Installations {
  readonly #service: Service;
  readonly #clock: Clock;
  /** By the parameters `program` and `user`. */
  readonly #installations = new Map<string, Recent<Installation>>();
  /** By `Site.run` and the kind of the check. `question` has all that the answer depends on, apart from the machine. */
  readonly #lacks = new Map<
    string,
    { readonly question: string; readonly answer: Recent<Outcome> }
  >();

  constructor(service: Service, clock: Clock) {
    this.#service = service;
    this.#clock = clock;
  }

  of({ program, user }: Named): Recent<Installation> {
    const read = () => readInstallation(this.#service, { program, user });
    return this.#installations.getOrInsertComputed(
      `${program} ${user}`,
      () => new Recent(read, this.#clock),
    );
  }

  /** As `choose` of `installation.ts`, from the last reading. */
  choose(named: Named, record: DataRecord | null) {
    return choose(this.#service, named, this.of(named).known ?? NOTHING_INSTALLED, record);
  }

  /** Looks now, with the rights of the service's user. */
  async missing(site: Site, needs: readonly Need[]): Promise<readonly Lack[]> {
    const { needsRoot } = this.#service;
    const setup = new Setup(null, AbortSignal.timeout(NEEDS_TIMEOUT_MS));
    const lookAs = (prefix: readonly string[]) =>
      missingHere({ service: this.#service, site, setup: setup.as(prefix) }, needs);
    const lacks = await lookAs(needsRoot ? [] : as(site.account));
    if (needsRoot || lacks.length === 0) return lacks;
    // The user's other groups may help, such as Debian's ssl-cert. Their look-up costs a program, so it comes last.
    return await lookAs(await asServiceUser(site.account));
  }

  /** As `judgeStandby`, from a recent look. A node that cannot tell counts as having all. */
  async judgeNeeds(site: Site, needs: readonly Need[]): Promise<Outcome> {
    if (needs.length === 0) return OK;
    const read = async () => judgeStandby(await this.missing(site, needs));
    return await this.#recently('needs', site, needs, read);
  }

  /** Whether this node sorts text as the data need it, or an operator has accepted that it does not. Looks now. */
  async sorting(site: Site, candidate: Candidate): Promise<Outcome> {
    return (await this.#service.sortGuard?.judgeNode(site, sortingFor(candidate))) ?? OK;
  }

  /** The same from a recent look. A node that cannot tell is not barred, because its start checks again. */
  async judgeSorting(site: Site, candidate: Candidate): Promise<Outcome> {
    const read = () => this.sorting(site, candidate);
    return await this.#recently('sorting', site, sortingFor(candidate), read);
  }

  async #recently(check: string, site: Site, subject: unknown, read: () => Promise<Outcome>) {
    const key = `${site.run} ${check}`;
    const question = JSON.stringify([site.server, site.account, subject]);
    if (this.#lacks.get(key)?.question !== question)
      this.#lacks.set(key, { question, answer: new Recent(read, this.#clock) });
    return (await this.#lacks.get(key)?.answer.get()) ?? OK;
  }
}

/** Undefined: the candidate may sort in any way. */
function sortingFor({ expected, node }: Candidate): Sorting | undefined {
  const isBound = expected?.kind === 'recorded' && acceptedNode(expected) !== node;
  return isBound ? expected.record.sorting : undefined;
}
