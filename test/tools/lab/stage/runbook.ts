/** Acts on a stage as an operator of the PostgreSQL group `db`, which the manual's examples use. */
import { type Command, commandsUnder } from '../first-hour/manual.ts';
import { LabError } from '../kernel/index.ts';
import { floatingAddress } from '../lab-config.ts';
import type { Stage } from './stage.ts';

export const LOGIN = `-h ${floatingAddress(0)} -U postgres`;

/** Types the commands under a heading of the manual. `adapt` puts the test's own values in. */
export function follow(stage: Stage, heading: string, adapt?: (text: string) => string) {
  const nodes = stage.lab.nodes.map(({ name }) => name);
  return typeAll(stage, commandsUnder(heading, nodes), adapt);
}

export async function typeAll(
  stage: Stage,
  commands: readonly Command[],
  adapt = (text: string) => text,
) {
  for (const { on, text, shows } of commands) {
    const id = on === 'owner' ? await ownerOf(stage) : Number(on.replace('node', ''));
    // These nodes have their packages already.
    if (text.startsWith('apt install') || !stage.lab.guest(id).isOn) continue;
    // They have no systemd. Cutting their power is the harsher way to switch them off.
    if (text === 'systemctl poweroff') {
      await stage.lab.guest(id).powerOff();
      continue;
    }
    const output = await stage.ok(id, adapt(text));
    const missing = shows.find((line) => !output.includes(line));
    if (missing !== undefined)
      throw new LabError('GUEST_COMMAND_FAILED', `${text} has not said "${missing}": ${output}`);
  }
}

export async function ownerOf(stage: Stage, group = 'db'): Promise<number> {
  return Number((await stage.group(group))?.owner?.replace('node', ''));
}

/** Runs statements as a client outside the cluster. */
export function sqlOn(stage: Stage, statements: string, database = 'postgres'): Promise<string> {
  return stage.client(`PGPASSWORD=secret psql -XAtq ${LOGIN} -d ${database} -c "${statements}"`);
}

/** Serves a new database on node1, and lets `sqlOn` in. `settings` are lines for postgresql.conf. */
export async function serveDatabase(stage: Stage, settings = ''): Promise<void> {
  await stage.apply([await stage.serviceGroup('db', 0, { type: 'postgresql' })]);
  await stage.served('db', 1);
  await stage.ok(
    1,
    `cd /srv/db/data; echo 'host replication all samenet scram-sha-256' >> pg_hba.conf
    echo "${settings}" >> postgresql.conf; cd /
    run=/run/holdfast.db/postgresql
    echo "alter user postgres password 'secret'" | su postgres -c "$run+bin/psql -h $run"
    holdfast restart db postgresql`,
  );
}

/** Cuts the owner's power, and returns the node that serves afterwards. */
export async function loseOwner(stage: Stage, group = 'db'): Promise<number> {
  const lost = await ownerOf(stage, group);
  await stage.lab.guest(lost).powerOff();
  await stage.waitForGroup(
    group,
    'fails over',
    ({ served, owner }) => served && owner !== `node${lost}`,
  );
  return await ownerOf(stage, group);
}

/** Moves the group to a node as soon as that node is eligible, and returns how long the command took. */
export async function timeMove(stage: Stage, group: string, to: number): Promise<number> {
  await stage.waitForGroup(group, `can go to node${to}`, ({ candidates }) =>
    candidates.some(({ node, code }) => node === `node${to}` && code === null),
  );
  const beganMs = performance.now();
  await stage.ok(to, `holdfast move ${group} node${to}`);
  return performance.now() - beganMs;
}

/** What a hung archive, replica or download may add to a move. */
export const MOST_DELAY_MS = 5_000;
/** For `expect.poll`. */
export const SOON = { timeout: 60_000, interval: 300 };
