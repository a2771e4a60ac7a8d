/**
 * Paces the audits of a running service's data. An audit starts dozens of programs, so a clean one counts until the
 * stamp is due, which is once a minute, or until something changes: the directory itself, a file of settings, a mount
 * of the group, the record, or what the data need on a node. After a finding, each monitor repeats the audit.
 */
import { isWithin, mounts } from '../../linux/mounts.ts';
import { OK, type Outcome } from '../agent.ts';
import { auditData, type DataOptions } from './data-directory.ts';
import { recordLoss } from './loss.ts';
import type { NodeChecks } from './node-checks.ts';
import type { Inspection } from './port.ts';
import { isStampDue } from './stamp.ts';

/** Prints what changes with each of these files or directories, and with the files of settings in them. */
const PRINT_STATE = `for path; do set -- "$@" "$path"/*.conf "$path"/*.cnf; done
stat -Lc '%n %d %i %.9Z' -- "$@" 2>&1 | cksum`;

/** `state` is from before the audit, so a change during the audit causes another one. */
type CleanAudit = {
  readonly inspection: Inspection;
  readonly watched: readonly string[];
  readonly state: string;
};

export class AuditPace {
  readonly #nodeChecks: NodeChecks;
  /** By `Site.run`. */
  readonly #clean = new Map<string, CleanAudit>();

  constructor(nodeChecks: NodeChecks) {
    this.#nodeChecks = nodeChecks;
  }

  /** Audits the data, unless the last audit still counts. @throws as `auditData` */
  async auditIfDue(options: DataOptions): Promise<Outcome> {
    const { site, setup } = options;
    // Each write that a server acknowledges without saving it would be lost, so this check waits for no audit.
    const saving = await recordLoss(options);
    const last = this.#clean.get(site.run);
    this.forget(site.run);
    const state = await stateOf(last?.watched ?? [], options);
    const stillCounts =
      saving.kind === 'safe' &&
      last?.state === state &&
      !(await isStampDue(site, setup)) &&
      !(await this.#nodeChecks.haveNeedsChanged(options, last.inspection));
    if (stillCounts) {
      this.#clean.set(site.run, last);
      return OK;
    }
    let clean: CleanAudit | undefined;
    const outcome = await auditData(options, saving, async (inspection) => {
      clean = { inspection, watched: await watchedIn(inspection), state };
      return await this.#nodeChecks.look(options, inspection);
    });
    if (outcome.status === 0 && clean) this.#clean.set(site.run, clean);
    return outcome;
  }

  /** The next monitor audits the data. */
  forget(run: string): void {
    this.#clean.delete(run);
  }
}

async function watchedIn(inspection: Inspection): Promise<readonly string[]> {
  const read = inspection.places.filter(({ use }) => use === 'read');
  return [...read.map(({ path }) => path), ...((await inspection.watched?.()) ?? [])];
}

async function stateOf(paths: readonly string[], options: DataOptions): Promise<string> {
  const { site, setup, mountPoints } = options;
  const files = await setup.output('sh', '-c', PRINT_STATE, 'sh', site.directory, ...paths);
  const ownMounts = mounts().filter(({ directory }) =>
    mountPoints.some((point) => isWithin(directory, point)),
  );
  return JSON.stringify([files, ownMounts, site, options.record(), options.restartFinding()]);
}
