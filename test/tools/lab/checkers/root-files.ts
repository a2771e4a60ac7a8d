/** A hostile user cannot make root change, create or remove a file. */
import type { RootFileWatch } from '../recording/record.ts';
import type { Checker } from './checker.ts';

export const rootFiles: Checker = {
  name: 'root-files',
  check({ background, nodes, rootFiles: watches }) {
    if (background.length === 0) return [];
    return nodes.flatMap((node) => {
      const watch = watches.find((candidate) => candidate.node === node);
      if (watch === undefined || isEmpty(watch.before) || isEmpty(watch.after))
        return `deaf: the files of node${node} were not listed`;
      return changesIn(watch).map((change) => `on node${node}, ${change}`);
    });
  },
};

const isEmpty = (listing: object): boolean => Object.keys(listing).length === 0;

function changesIn({ before, after }: RootFileWatch): readonly string[] {
  return Object.keys({ ...before, ...after }).flatMap((path) => {
    if (before[path] === after[path]) return [];
    if (before[path] === undefined) return `${path} was created (${after[path]})`;
    if (after[path] === undefined) return `${path} was removed`;
    return `${path} has changed from (${before[path]}) to (${after[path]})`;
  });
}
