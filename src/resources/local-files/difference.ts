/** Says how a standby's local files differ from those of the node that has served the group. */
import type { NodeId } from '../../lib/ids.ts';
import { OK, type Outcome } from '../agent.ts';

/** `point` has been blinded by both nodes, so it is equal for equal files. */
export type ComparedFile = {
  readonly path: string;
  readonly point: string;
  readonly builtMs?: number | undefined;
};

type Finding = { readonly text: string; readonly isUpdate: boolean };

/** A warning that names the first file, or OK. */
export function judgeFiles(
  own: readonly ComparedFile[],
  theirs: readonly ComparedFile[],
  reference: NodeId,
): Outcome {
  const [here, there] = [byPath(own), byPath(theirs)];
  const paths = [...new Set([...here.keys(), ...there.keys()])].sort();
  const findings = paths.flatMap((path) => findingOf(here.get(path), there.get(path), reference));
  const first = findings.find(({ isUpdate }) => !isUpdate) ?? findings[0];
  if (first === undefined) return OK;
  const others = findings.length - 1;
  const more = ['', '; 1 more file differs'][others] ?? `; ${others} more files differ`;
  return {
    ...OK,
    code: first.isUpdate ? 'FILES_NEWER' : 'FILES_DIFFER',
    detail: first.text + more,
  };
}

export function judgeUnread(path: string | null): Outcome {
  if (path === null) return OK;
  return { ...OK, code: 'FILES_TOO_MANY', detail: `the comparison ends before ${path}` };
}

const byPath = (files: readonly ComparedFile[]) => new Map(files.map((file) => [file.path, file]));

function findingOf(
  own: ComparedFile | undefined,
  theirs: ComparedFile | undefined,
  reference: NodeId,
): Finding | readonly [] {
  if (own?.point === theirs?.point) return [];
  if (own === undefined)
    return { text: `${theirs?.path} is missing, but ${reference} has it`, isUpdate: false };
  if (theirs === undefined)
    return { text: `${own.path} does not exist on ${reference}`, isUpdate: 'builtMs' in own };
  const isUpdate = (own.builtMs ?? 0) > (theirs.builtMs ?? Infinity);
  const verb = isUpdate ? 'is newer than' : 'differs from';
  return { text: `${own.path} ${verb} the one on ${reference}`, isUpdate };
}
