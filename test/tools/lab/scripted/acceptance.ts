/** The acceptance script for real machines, against three fresh guests. node3 is the witness. */
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { packageVersion } from '../../../../config/package/bundle.ts';
import { buildWitnessDeb } from '../../../../config/package/deb.ts';
import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

const SCRIPT = join(import.meta.dirname, '../../acceptance/acceptance.sh');
const DISK = '/dev/ubdb';
const SCRIPT_LIMIT_S = 1_500;
const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id';
/** A guest that does not answer for this long is down. */
const ANSWER_LIMIT_MS = 20_000;

type Story = ScenarioContext & { readonly installer: Installer };

export const acceptance: Scenario = {
  name: 'acceptance',
  about: 'the acceptance script installs the packages, forms a mirror, and crashes its owner',
  lab: { systemd: true, memoryMb: 900, localDisks: 1 },
  async run(context) {
    const story = { ...context, installer: new Installer(context.lab, context.report) };
    await accept(story).finally(() => story.installer.keepLogs());
    return context.report.done();
  },
};

async function accept(story: Story): Promise<void> {
  const { lab, report, installer } = story;
  await installer.prepare(['qemu-utils', 'dmsetup']);
  await installer.build(packageVersion(), buildWitnessDeb);
  // A signature shows whether the script has erased the disk.
  await lab.guest(2).ok(`mkswap ${DISK}`, LIMIT_MS);

  const refused = await runScript(story, 'no');
  report.check('without consent, the script ends', refused.status === 2, `${refused.status}`);
  const kept = await lab.guest(2).exec(`blkid -p ${DISK} && ! command -v holdfast`);
  report.check('it has neither erased nor installed', kept.status === 0, kept.output);

  const { status, lines } = await runScript(story, 'erase');
  report.check('with consent, it passes', status === 0 && lines.includes('PASSED'), `${status}`);
  const count = (what: string) =>
    Number(lines.find((line) => line.startsWith(`${what}: `))?.split(': ')[1]);
  report.check('the owner has acknowledged writes', count('acknowledged writes') > 0);
  report.check('none of them is lost', count('lost writes') === 0);
  report.check('node2 serves', (await installer.served()).name === 'node2');
}

async function runScript(story: Story, answer: string) {
  const { lab, report, installer } = story;
  const owner = lab.guest(1);
  const bootId = await owner.ok(BOOT_ID);
  const options = ['--packages', lab.directory, '--ssh-config', installer.sshConfig];
  const machines = [`node1=${DISK}`, `node2=${DISK}`, 'node3'];
  const argv = ['timeout', `${SCRIPT_LIMIT_S}`, 'bash', SCRIPT, ...options, ...machines];
  const script = lab.client.spawn(argv);
  const ended = once(script, 'close');
  script.stdin.end(`${answer}\n`);
  createInterface({ input: script.stderr }).on('line', (line) => report.say(line));
  const lines: string[] = [];
  for await (const line of createInterface({ input: script.stdout })) {
    report.say(line);
    lines.push(line);
    if (line.startsWith('Crashing ')) await bootAfterReset(story, owner, bootId);
  }
  const [status] = await ended;
  return { status, lines };
}

/** User-mode Linux cannot always boot by itself after a reset. */
async function bootAfterReset({ lab }: Story, node: Machine, bootId: string): Promise<void> {
  const isReset = async () =>
    !node.isOn || (await node.exec(BOOT_ID, ANSWER_LIMIT_MS)).output !== bootId;
  await until(isReset, {
    what: `${node.name} resets itself`,
    limitMs: LIMIT_MS,
    intervalMs: 1_000,
  });
  await node.powerOff();
  await lab.boot(node.id);
}
