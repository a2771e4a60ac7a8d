/** An application on nodes whose local files have drifted apart. */
import { createHash } from 'node:crypto';
import { beforeAll, expect, it } from 'vitest';
import { OCF_AGENTS } from '../../sandbox/needs.ts';
import { loseOwner, ownerOf, SOON } from './runbook.ts';
import { Stage } from './stage.ts';

const PASSWORD = 'correct-horse-battery';
const ENVIRONMENT = `PASSWORD=${PASSWORD}\n`;
const AGENT = '/usr/lib/ocf/resource.d/heartbeat/Dummy';
const SHOP = {
  name: 'shop',
  type: 'application',
  command: ['sh', '-c', 'test "$PASSWORD" != old && exec sleep 1d'],
  'environment-file': '/etc/shop.env',
  files: ['/etc/shop', '!/etc/shop/node.conf'],
};
const DUMMY = { name: 'dummy', type: 'ocf', agent: 'heartbeat:Dummy' };
const groupOf = (...resources: readonly object[]) => ({
  name: 'web',
  preferred: ['node1', 'node2', 'node3'],
  resources,
});

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({
    needs: OCF_AGENTS,
    afterBoot: async (node) => {
      await node.ok(`umask 077; printf '${ENVIRONMENT}' > /etc/shop.env; mkdir /etc/shop
        echo theme=dark > /etc/shop/shop.conf; echo ${node.name} > /etc/shop/node.conf`);
    },
  });
  return () => stage.close();
});

const output = async (id: number, command: string) =>
  (await stage.run(id, command)).output.replace(/\s+/g, ' ');
const check = () => output(3, 'holdfast status --check');
const writeEnvironment = (id: number, text: string) =>
  stage.ok(id, `printf '${text}' > /etc/shop.env`);

it('a byte order mark, CRLF, a comment and a file that may differ are no difference', async () => {
  await writeEnvironment(2, `\\357\\273\\277# saved on Windows\\r\\nPASSWORD="${PASSWORD}"\\r\\n`);
  expect(await stage.apply([groupOf(SHOP, DUMMY)])).toMatchObject({ status: 0 });
  await stage.ok(3, 'holdfast move web node2 --for 0s && holdfast move web node1 --for 0s');
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
});

it('a refused check names the file, the line and the cause on every node', async () => {
  await writeEnvironment(2, `A=b\\nexport PASSWORD=${PASSWORD}\\n`);
  const cause = /ENVIRONMENT_FILE_INVALID \(line 2 of \/etc\/shop\.env begins with `export`/;
  await expect.poll(() => output(3, 'holdfast why web'), SOON).toMatch(cause);
  expect(await output(1, 'holdfast status')).toMatch(cause);
  expect(await output(1, 'holdfast move web node2')).toMatch(cause);
  expect(await output(2, 'holdfast doctor')).toMatch(cause);
  await writeEnvironment(2, ENVIRONMENT);
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
});

it('a move right after an edit on the owner alone is refused, and succeeds right after the repair', async () => {
  const { epoch } = await stage.served('web', 1);
  await stage.ok(1, 'echo theme=light > /etc/shop/shop.conf');
  expect(await output(2, 'holdfast move web')).toContain(
    'node2: FILES_DIFFER (/etc/shop/shop.conf differs from the one on node1)',
  );
  expect(await output(2, 'holdfast standby node1 --timeout 3s')).toContain('/etc/shop/shop.conf');
  await stage.ok(2, 'holdfast online node1');
  expect(await stage.served('web', 1)).toMatchObject({ epoch });
  await stage.ok(2, 'echo theme=light > /etc/shop/shop.conf; holdfast move web --for 0s');
  expect(await ownerOf(stage, 'web')).toBe(2);
  for (const id of [1, 2]) await stage.ok(id, 'echo theme=dark > /etc/shop/shop.conf');
  await stage.ok(3, 'holdfast move web node1 --for 0s');
});

it('an upgraded agent gets no move while an equal standby is left, and then the last owner can leave', async () => {
  const upgrade = (id: number) => stage.ok(id, `echo '# release 2' >> ${AGENT}`);
  await upgrade(2);
  expect(await output(3, 'holdfast move web node2')).toContain(
    `FILES_NEWER (${AGENT} is newer than the one on node1)`,
  );
  await upgrade(3);
  await stage.ok(3, 'holdfast standby node1');
  expect(await ownerOf(stage, 'web')).toBe(2);
  await upgrade(1);
  await stage.ok(3, 'holdfast online node1; holdfast move web node1 --for 0s');
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
});

it('an outdated password is an alert, and the failover passes that node', async () => {
  await writeEnvironment(2, 'PASSWORD=old\\n');
  const alert =
    'web may not work on node2: FILES_DIFFER (/etc/shop.env differs from the one on node1)';
  await expect.poll(() => output(3, 'holdfast status'), SOON).toContain(alert);
  expect(await check()).toContain('HOLDFAST WARNING');
  expect(await output(1, 'holdfast doctor')).toContain(alert);
  expect(await output(3, 'holdfast why web')).toContain('node3 could take it now');
  expect(await output(3, "holdfast cluster plan --if 'node1 dies'")).toContain('to node3');
  expect(await loseOwner(stage, 'web')).toBe(3);
  expect((await stage.group('web'))?.failures).toEqual([]);
});

it('no node has stored the password or a digest of it', async () => {
  const digests = [ENVIRONMENT, JSON.stringify([['PASSWORD', PASSWORD]])].map((text) =>
    createHash('sha256').update(text).digest('hex'),
  );
  const search = (text: string, place: string) =>
    stage.run(2, `holdfast --json status > /lab/status.json; grep -rlaF ${text} ${place}`);
  const places = '/lab/daemon.log /lab/status.json /var/lib/holdfast';
  for (const secret of [PASSWORD, ...digests])
    expect(await search(secret, places)).toEqual({ status: 1, output: '' });
  expect(await search('/etc/shop.env', places)).toMatchObject({ status: 0 });
});
