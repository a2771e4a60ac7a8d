/** The tables of problem codes. A spread would let a later table replace the meaning of a code in silence. */
import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { ProblemTable } from '../../src/lib/problems/table.ts';
import { PROBLEMS } from '../../src/lib/problems.ts';

const FOLDER = new URL('../../src/lib/problems/', import.meta.url);

it('has each code of each table, and no code twice', async () => {
  const modules: Record<string, ProblemTable>[] = await Promise.all(
    readdirSync(FOLDER).map((name) => import(new URL(name, FOLDER).href)),
  );
  const codes = modules.flatMap(Object.values).flatMap(Object.keys);
  expect(codes.toSorted()).toEqual(Object.keys(PROBLEMS).toSorted());
});
