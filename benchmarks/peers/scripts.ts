/** The shell scripts of this folder run in the nodes. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from '../../test/tools/lab/lab.ts';
import { POSTGRESQL_BIN } from '../../test/tools/sandbox/needs.ts';
import { PASSWORD } from '../clients/services.ts';

const LIMIT_MS = 120_000;

export async function runScript(node: Machine, name: string, argv: string): Promise<void> {
  copyFileSync(join(import.meta.dirname, name), join(node.share, name));
  const variables = `POSTGRESQL_BIN=${POSTGRESQL_BIN} PASSWORD=${PASSWORD}`;
  await node.ok(`${variables} sh /lab/${name} ${argv}`, LIMIT_MS);
}
