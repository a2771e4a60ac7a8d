/** Types docs/configure/example.md on two nodes: a web application with its database, its proxy and its password. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { CURL, FLASK, NGINX, POSTGRESQL } from '../../sandbox/needs.ts';
import { blockUnder, commandsUnder, TWO_NODES } from '../first-hour/manual.ts';
import { floatingAddress } from '../lab-config.ts';
import { loseOwner, ownerOf, SOON, typeAll } from './runbook.ts';
import { Stage, type WrittenGroup } from './stage.ts';

const NODES = [1, 2];
const CURL_ORDERS = `curl -sS --noproxy '*' http://${floatingAddress(0)}/orders`;
const ADD_TO_GROUP = 'Add the shop to the group';

let stage: Stage;
/** The page's group, on the laboratory's disk. */
let group: WrittenGroup;
/** Each password that the shop has had. */
const passwords: string[] = [];

beforeAll(async () => {
  stage = await Stage.open({
    nodes: 2,
    needs: { ...POSTGRESQL, ...NGINX, ...CURL, ...FLASK },
    // These nodes lose their /etc with their power, which a real machine does not.
    afterBoot: async (node) => void (await node.ok('[ ! -d /lab/etc ] || cp -p /lab/etc/* /etc')),
  });
  return () => stage.close();
});

/** Types the commands under a heading at a terminal, because psql would prefer one to its standard input. */
async function type(heading: string): Promise<void> {
  for (const command of commandsUnder(heading, TWO_NODES)) {
    const { text } = command;
    // These nodes have their packages already, and neither systemd nor sshd.
    if (/^(apt install|systemctl disable) /.test(text)) continue;
    const [, source, target, path] = /^scp -p (\S+) node(\d):(\S+)$/.exec(text) ?? [];
    if (source !== undefined) {
      await stage.ok(Number(command.on.replace('node', '')), `cp -p ${source} /common/copied`);
      await stage.ok(Number(target), `cp -p /common/copied ${path}`);
      continue;
    }
    save('typed', text);
    await typeAll(stage, [command], () => "cd /lab; script -qec 'bash typed' /dev/null");
  }
}

/** Saves a file in the working directory of each node. */
function save(name: string, text: string): void {
  for (const { share } of stage.lab.nodes) writeFileSync(join(share, name), text);
}

async function notePassword(): Promise<void> {
  const password = await stage.ok(1, 'cut -d= -f2 /etc/shop.env');
  expect(password).toMatch(/^[\da-f]{48}$/);
  expect(passwords).not.toContain(password);
  passwords.push(password);
}

/** Resolves when the other node serves, and the old owner has booted again. */
async function cutOwnersPower(): Promise<void> {
  const lost = await ownerOf(stage);
  await stage.ok(lost, 'mkdir -p /lab/etc; cd /etc; cp -p passwd group shop.env /lab/etc');
  await loseOwner(stage);
  await stage.bootAgain(lost);
  await stage.daemons.whole();
}

const orders = () => stage.client(CURL_ORDERS);
const check = async () => (await stage.run(1, 'holdfast status --check')).output;
const standby = async () => ((await ownerOf(stage)) === 1 ? 2 : 1);
const databasePid = async () =>
  stage.ok(await ownerOf(stage), 'head -1 /srv/db/data/postmaster.pid');

/** The names of the places in which Holdfast shows or keeps this text. */
async function placesWith(text: string): Promise<readonly string[]> {
  const onEachNode = async (read: (id: number) => string | Promise<string>) =>
    (await Promise.all(NODES.map(read))).join('\n');
  const places = {
    show: await stage.ok(1, 'holdfast show'),
    history: await stage.ok(
      1,
      'holdfast history --limit 1000; holdfast history --limit 1000 --json',
    ),
    logs: await onEachNode((id) => stage.ok(id, `holdfast logs db --lines 1000 --node node${id}`)),
    daemon: await onEachNode((id) => stage.log(id)),
    // A file may vanish during the search, and grep then fails although it has searched the others.
    files: await onEachNode(
      async (id) => (await stage.run(id, `grep -rahoF -D skip ${text} /var/lib/holdfast`)).output,
    ),
  };
  return Object.entries(places).flatMap(([name, output]) => (output.includes(text) ? [name] : []));
}

it('the shop joins a serving database without restarting it', async () => {
  const [written] = parse(blockUnder(ADD_TO_GROUP, 'yaml')).groups;
  group = { ...written, resources: written.resources.with(0, await stage.disk(0)) };
  // The installation guide ends with this group.
  expect(await stage.apply([{ ...group, resources: group.resources.slice(0, -2) }])).toMatchObject({
    status: 0,
  });
  const pid = await databasePid();

  await type("Install the shop's packages");
  await type("Create the shop's database and password");
  await notePassword();
  save('shop.py', blockUnder('Write the shop', 'python'));
  await type('Write the shop');
  save('db.yaml', stringify({ groups: [group] }));
  await type(ADD_TO_GROUP);
  save('server.conf', blockUnder('Point nginx at the shop', 'nginx'));
  await type('Point nginx at the shop');

  await expect.poll(orders, SOON).toBe('[]');
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
  expect(await databasePid()).toBe(pid);
  expect(await stage.ok(await ownerOf(stage), 'ps -o user= -C gunicorn | sort -u')).toBe('shop');
});

it('an order survives a switchover', async () => {
  const next = await standby();
  await type('Try the shop, and switch it over');
  expect(await ownerOf(stage)).toBe(next);
});

it('an order survives the power loss of the owner', async () => {
  expect(await stage.client(`${CURL_ORDERS} -d item=kettle`)).toBe('stored');
  await cutOwnersPower();
  expect(await orders()).toBe('["teapot","kettle"]');
});

it('after a change of the password, the shop serves and the old password is refused', async () => {
  const pid = await databasePid();
  await type("Change the shop's password");
  await notePassword();
  expect(await orders()).toBe('["teapot","kettle"]');
  expect(await databasePid()).toBe(pid);
  const login = `PGPASSWORD=${passwords[0]} psql -h ${floatingAddress(0)} -U shop -c 'table orders'`;
  expect((await stage.run(1, login)).output).toContain('password authentication failed');
});

it('a node with the old password gets no switchover, and is degraded after a failover', async () => {
  const next = await standby();
  const status = async () => (await stage.run(next, 'holdfast status')).output;
  await stage.ok(next, `echo PGPASSWORD=${passwords[0]} > /etc/shop.env`);
  await expect.poll(status, SOON).toContain('FILES_DIFFER');
  expect(await stage.run(next, 'holdfast move db')).toMatchObject({
    status: 1,
    output: expect.stringContaining('FILES_DIFFER'),
  });

  await cutOwnersPower();
  await expect.poll(status, SOON).toMatch(/degraded.*403/s);
  expect(await orders()).toContain('Internal Server Error');

  await stage.ok(next, `echo PGPASSWORD=${passwords[1]} > /etc/shop.env; holdfast restart db shop`);
  expect(await orders()).toBe('["teapot","kettle"]');
  await expect.poll(status, SOON).not.toMatch(/degraded|FILES_DIFFER/);
});

it('Holdfast shows and keeps neither password, although the same search finds a marker', async () => {
  const marker = 'marker-5f3a9c';
  const steps = { name: marker, type: 'steps', start: ['/bin/echo', marker], stop: ['/bin/true'] };
  expect(await stage.apply([{ ...group, resources: [...group.resources, steps] }])).toMatchObject({
    status: 0,
  });
  await stage.ok(1, `holdfast restart db ${marker}`);
  expect(await placesWith(marker)).toEqual(['show', 'history', 'logs', 'daemon', 'files']);
  expect(passwords).toHaveLength(2);
  for (const password of passwords) expect(await placesWith(password)).toEqual([]);
});
