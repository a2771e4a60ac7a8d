/** The file of a node with a conflict that feature level 1 accepts. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { loadConfig } from '../../src/config/load.ts';
import { VALID } from './fixture.ts';

const NESTED = `${VALID}  - name: inner
    resources:
      - { type: disk, identity: naa.2 }
      - { type: filesystem, directory: /srv/ledger/inner }
`;

it('nested mounts of two groups stop a new node, and only warn a node that has run', async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'holdfast-claims-'));
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }));
  const file = join(dataDirectory, 'holdfast.yaml');
  writeFileSync(file, NESTED);
  await expect(loadConfig(file, { dataDirectory })).rejects.toMatchObject({
    code: 'DUPLICATE_ADDRESS',
  });

  mkdirSync(join(dataDirectory, 'log'));
  const warnings: string[] = [];
  await loadConfig(file, { dataDirectory }, ({ detail }) => warnings.push(detail));
  expect(warnings).toEqual([expect.stringContaining('lies below mount point /srv/ledger,')]);
});
