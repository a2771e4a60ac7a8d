/** Lists files of root on each node, before the hostile user comes and after the round. */
import { dirname } from 'node:path';
import { daemonFiles } from '../daemon-command.ts';
import type { Lab, Machine } from '../lab.ts';
import type { FileListing, RootFileWatch } from './record.ts';

/** The user's links lead here: to `secret`, `directory` and `missing`. A power loss does not undo a change. */
export const BAIT = '/lab/bait';
export const NODE_KEY = `${daemonFiles.state}/identity.key`;

const LAY_BAIT = `set -e; rm -rf ${BAIT}; mkdir -m 755 ${BAIT}; cd ${BAIT}; umask 077
  mkdir directory; echo made-up secret | tee secret > directory/secret`;

const TREES = `${BAIT} ${NODE_KEY} ${dirname(daemonFiles.config)} /etc/passwd /etc/shadow /etc/group`;
/** Each line has a path, a tab and a fact. The bait's ctime also shows a change that was undone. */
const LIST = `find ${TREES} -printf '%p\\t%M %U:%G\\n'
  find /etc ${daemonFiles.state} -prune -printf '%p\\t%M %U:%G\\n'
  find ${TREES} -type f -exec sha256sum {} + | sed -E 's/^(.{16})\\S*  (.*)/\\2\\tcontent \\1/'
  find ${BAIT} -printf '%p\\tctime %C@\\n'`;

export class RootFiles {
  readonly #lab: Lab;
  #watches: readonly Omit<RootFileWatch, 'after'>[] = [];

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  /** Lays new bait, and takes the first listing. All nodes must be on. */
  async watch(): Promise<void> {
    this.#watches = await Promise.all(
      this.#lab.nodes.map(async (node) => {
        await node.ok(LAY_BAIT);
        return { node: node.id, before: await list(node) };
      }),
    );
  }

  /** Ends the watch. Empty if there was none. */
  take(): Promise<readonly RootFileWatch[]> {
    const watches = this.#watches;
    this.#watches = [];
    return Promise.all(
      watches.map(async (watch) => ({ ...watch, after: await list(this.#lab.guest(watch.node)) })),
    );
  }
}

async function list(node: Machine): Promise<FileListing> {
  const output = node.isOn ? (await node.exec(LIST)).output : '';
  const listing: Record<string, string> = {};
  for (const [, path = '', fact = ''] of output.matchAll(/^(\/.*)\t(.*)$/gm))
    listing[path] = path in listing ? `${listing[path]}, ${fact}` : fact;
  return listing;
}
