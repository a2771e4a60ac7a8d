/** What helps beside the cluster: codes, completion, help, a beginning. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Command } from 'commander';
import { beforeEach, describe, expect, it } from 'vitest';
import { completionScript } from '../../src/cli/completion.ts';
import { EXIT, EXIT_TEXTS } from '../../src/cli/exit-codes.ts';
import { LONG_HELP } from '../../src/cli/help.ts';
import { problemTable } from '../../src/cli/inspect/problems.ts';
import { frame } from '../../src/cli/inspect/watch.ts';
import { createProgram } from '../../src/cli/program.ts';
import { PROBLEMS } from '../../src/lib/problems.ts';
import { freeEndpoints } from '../tools/demo/loopback.ts';
import { SHELLS } from '../tools/sandbox/needs.ts';
import { provide } from '../tools/sandbox/packages.ts';
import { scratch } from '../tools/scratch.ts';
import { holdfast } from './holdfast.ts';

provide(SHELLS);

const newProgram = (): Command =>
  createProgram(
    '0',
    () => undefined,
    () => Promise.reject(new Error('no daemon is started here')),
  );
const program = newProgram();
let directory = '';

beforeEach(() => {
  directory = scratch('holdfast-tools-');
});

const source = (path: string): string =>
  readFileSync(new URL(`../../src/${path}`, import.meta.url), 'utf8');

describe('the table of codes', () => {
  it('is current (else: npm run generate)', () => {
    expect(source('../docs/reference/problems.md')).toBe(`${problemTable()}\n`);
  });

  it('has a row for each code, with cause and remedy', () => {
    const rows = problemTable()
      .split('\n')
      .filter((line) => line.startsWith('| `'));
    expect(rows).toHaveLength(Object.keys(PROBLEMS).length);
    for (const row of rows) expect(row).toMatch(/^\| `[A-Z0-9_]+` \| .{8,} \| .{8,} \| \d+ \|$/);
  });

  it('one code is explained, and one that there is not is refused', async () => {
    const { code, stdout } = await holdfast(['problems', 'no_quorum']);
    expect(code).toBe(EXIT.ok);
    expect(stdout).toMatch(/^NO_QUORUM\n {2}cause: .*\n {2}remedy: .*\n {2}exit status: 6/s);
    expect((await holdfast(['problems', 'NONSENSE'])).code).toBe(EXIT.usage);
  });
});

describe('exit statuses', () => {
  it('stand in the help, each of them', async () => {
    const { stdout } = await holdfast(['problems', '--help']);
    for (const status of Object.values(EXIT)) {
      expect(stdout).toContain(`  ${String(status).padEnd(4)}${EXIT_TEXTS[status]}`);
    }
  });
});

describe('the help', () => {
  it('goes deeper only for commands that there are', () => {
    const words = program.commands.flatMap((command) => [
      command.name(),
      ...command.commands.map((verb) => `${command.name()} ${verb.name()}`),
    ]);
    expect(Object.keys(LONG_HELP).filter((key) => !words.includes(key))).toEqual([]);
    for (const text of Object.values(LONG_HELP)) {
      for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(100);
    }
  });

  it('of a command has an example', async () => {
    expect((await holdfast(['move', '--help'])).stdout).toContain('holdfast move ledger node2');
  });
});

it.each(['README.md', 'docs/install/mirror.md', 'docs/install/replicated.md'])(
  'the commands of %s are accepted as written',
  (path) => {
    const page = source(`../${path}`).replaceAll('\\\n', '');
    const lines = page.match(/(?<=^(\w+# )?holdfast )[^>#\n]*[^>#\s]/gm) ?? [];
    const accepted = lines.filter((line) => {
      let isAccepted = false;
      const onlyParsing = (command: Command): Command => {
        command.commands.forEach(onlyParsing);
        return command.action(() => {
          isAccepted = command.commands.length === 0;
        });
      };
      onlyParsing(newProgram()).parse(line.split(/ +/), { from: 'user' });
      return isAccepted;
    });
    expect(lines.length).toBeGreaterThan(0);
    expect(accepted).toEqual(lines);
  },
);

describe('completion', () => {
  /** What bash offers for these words, the last of which is being typed. */
  function offered(argv: readonly string[]): readonly string[] {
    const script = join(directory, 'completion.bash');
    writeFileSync(script, completionScript(program, 'bash'));
    // Stands for the daemon: the script asks a `holdfast` for names.
    const stub = 'holdfast() { [ "$2" = nodes ] && echo node1 node2 || echo ledger; }';
    const line = ['holdfast', ...argv].map((word) => `'${word}'`).join(' ');
    const run = `${stub}; source ${script}; COMP_WORDS=(${line}); COMP_CWORD=${argv.length}; _holdfast
      printf '%s\\n' "\${COMPREPLY[@]}"`;
    return execFileSync('bash', ['-c', run], { encoding: 'utf8' }).trim().split('\n');
  }

  it.each<readonly [readonly string[], readonly string[]]>([
    [['time'], ['timeline']],
    [
      ['config', ''],
      ['check', 'schema'],
    ],
    [['move', 'le'], ['ledger']],
    [
      ['standby', 'node'],
      ['node1', 'node2'],
    ],
    [['maintenance', '--gr'], ['--group']],
    [['restart', 'le'], ['ledger']],
    [['member', 'pro'], ['promote']],
    [['maintenance', '--group', ''], ['ledger']],
    [['timeline', '--sv'], ['--svg']],
    [['recipe', 'postg'], ['postgresql']],
    [['problems', 'NO_QUO'], ['NO_QUORUM']],
    [['completion', 'f'], ['fish']],
    [['nonsense', 'x'], ['']],
  ])('bash offers for %j', (words, wanted) => {
    expect(offered(words)).toEqual(wanted);
  });

  it('knows every command, and none that is hidden', () => {
    const script = completionScript(program, 'bash');
    for (const name of ['doctor', 'why', 'dashboard', 'init']) expect(script).toContain(name);
    expect(offered([''])).not.toContain('complete-names');
  });

  /** Both filter by themselves; what they are given is what counts. */
  const HARNESS = {
    zsh: `autoload -Uz compinit; compinit -u -D; source FILE; holdfast() { echo ledger; }
      words=(holdfast move l); COMP_WORDS=(holdfast move l); COMP_CWORD=2; CURRENT=3
      compgen -F _holdfast -- l`,
    fish: 'function holdfast; echo ledger; end; source FILE; complete -C "holdfast move "',
  } as const;

  it.each(['zsh', 'fish'] as const)('%s offers the groups for a move', (shell) => {
    const script = join(directory, 'script');
    writeFileSync(script, completionScript(program, shell));
    const argv = ['-c', HARNESS[shell].replace('FILE', script)];
    const { status, stdout, stderr } = spawnSync(shell, argv, { encoding: 'utf8' });
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout.split('\n')).toContain('ledger');
    expect(readFileSync(script, 'utf8')).toContain('timeline');
  });

  it.each([
    ['recipe postg', 'postgresql'],
    ['problems NO_QUO', 'NO_QUORUM'],
  ])('fish completes `holdfast %s`', (typed, wanted) => {
    const script = join(directory, 'script');
    writeFileSync(script, completionScript(program, 'fish'));
    const argv = ['-c', `source ${script}; complete -C "holdfast ${typed}"`];
    expect(execFileSync('fish', argv, { encoding: 'utf8' })).toBe(`${wanted}\n`);
  });

  it('for a shell that there is not is refused', async () => {
    expect((await holdfast(['completion', 'tcsh'])).code).toBe(EXIT.usage);
  });

  it('offers no names, and no complaint, where no daemon answers', async () => {
    const ended = await holdfast(['complete-names', 'nodes', '--socket', '/nowhere.sock']);
    expect(ended).toEqual({ code: EXIT.ok, stdout: '', stderr: '' });
  });
});

describe('init', async () => {
  const [first, other] = freeEndpoints(2);
  const words = (...more: string[]): string[] => [
    'init',
    '--cluster',
    'shop',
    '--node',
    'node1',
    '--data-directory',
    join(directory, 'd'),
    '--address',
    `lan-a=${first}`,
    '--address',
    `lan-b=${other}`,
    ...more,
  ];

  it('makes a key and a configuration that is good, and says what comes next', async () => {
    const { code, stdout, stderr } = await holdfast(words());
    expect({ code, stderr }).toEqual({ code: EXIT.ok, stderr: '' });
    const path = join(directory, 'd', 'holdfast.yaml');
    expect(stdout).toContain(`holdfast run --config ${path}`);
    expect(stdout).toContain('holdfast join --address');
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect((await holdfast(['config', 'check', path])).code).toBe(EXIT.ok);
    const again = await holdfast(words('--json'));
    expect(again.stdout).toContain('CONFIG_EXISTS');
  });

  it('makes the directory of its configuration', async () => {
    const path = join(directory, 'etc', 'holdfast', 'holdfast.yaml');
    const { code, stderr } = await holdfast(words('--config', path));
    expect({ code, stderr }).toEqual({ code: EXIT.ok, stderr: '' });
    expect(statSync(dirname(path)).mode & 0o777).toBe(0o755);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it.each([
    ['no name', ['init', '--address', 'a=127.0.0.1:1', '--address', 'b=127.0.1.1:1'], 2, 'USAGE'],
    ['one interconnect', ['init', '--cluster', 'c', '--node', 'n'], 2, 'USAGE'],
  ])('with %s where nobody can be asked writes nothing', async (_what, argv, code, problem) => {
    const more = ['--data-directory', join(directory, 'none'), '--json'];
    const ended = await holdfast([...argv, ...more]);
    expect(ended.code).toBe(code);
    expect(ended.stdout).toContain(problem);
  });

  it('with what the daemon would refuse writes nothing', async () => {
    const argv = words('--detection', '2s', '--lease', '5s', '--json');
    const { code, stdout } = await holdfast(argv);
    expect(code).toBe(EXIT.configuration);
    expect(stdout).toContain('TIMEOUTS_INVALID');
    expect(() => statSync(join(directory, 'd', 'holdfast.yaml'))).toThrow('ENOENT');
  });
});

describe('a status on the wall', () => {
  it('is drawn over itself and cut where the screen ends', () => {
    const drawn = frame(['one', 'two', 'three'], 3);
    expect(drawn).toBe('\u001b[Hone\u001b[K\ntwo\u001b[K\n\u001b[J');
  });
});
