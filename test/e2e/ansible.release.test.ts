/** The Ansible role with the current ansible-core, and before ansible-lint. */
import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { provideBuild } from '../tools/sandbox/builds.ts';
import { ROOT } from '../tools/tiers.ts';
import { AnsibleSite } from './support/ansible-site.ts';
import { testTheRole } from './support/ansible-suite.ts';

const bin = `${provideBuild('ansible')}/bin`;
testTheRole(`${bin}/ansible-playbook`);

test('ansible-lint finds nothing in its strictest profile', () => {
  const site = new AnsibleSite(`${bin}/ansible-playbook`);
  onTestFinished(() => site.remove());
  // It writes a cache beside the playbook.
  cpSync(join(ROOT, 'config/ansible'), site.path('copy'), { recursive: true });
  const script =
    'ansible-lint --offline --profile production site.yaml roles </dev/null >../log 2>&1';
  const { status } = spawnSync('sh', ['-c', script], {
    cwd: site.path('copy'),
    env: { ...site.environment, PATH: `${bin}:${process.env['PATH']}` },
  });
  expect(status, site.read('log')).toBe(0);
});
