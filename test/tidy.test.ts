/**
 * Holds the house rules that a compiler does not know: imports go down the layers, pure modules stay
 * pure, lines stay short, every module has a page that names only existing files.
 * Each rule has a negative control: a made-up file that breaks it must be reported.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, normalize, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { blockingProblems, EXCEPTIONS } from './tools/blocking-calls.ts';
import { DAEMON_SUBJECTS, GUARDIAN, isAdapter, isIn, isPure } from './tools/pure-files.ts';
import { PATH_EXCEPTIONS, unsafePathProblems } from './tools/unsafe-paths.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

/** A folder imports only from the folders before it. The files at the top of `src` come last. */
const LAYERS: readonly string[] = [
  'lib',
  'linux',
  'raft',
  'cluster',
  'detector',
  'lease',
  'planner',
  'fencing',
  'replica',
  'resources',
  'owner',
  'volume',
  'mirror',
  'config',
  'mesh',
  'daemon',
  'conversion',
  'operator',
  'dashboard',
  'cli',
  'demo',
  'start-daemon.ts',
  'main.ts',
  'holdfast.js',
];

const IMPURITIES: readonly (readonly [RegExp, string])[] = [
  [/from 'node:/, 'a node: import (move the IO to an adapter and pass the result in)'],
  [/\bDate\b\s*[.(]|new Date/, 'Date (take `now` as an argument)'],
  [/\bMath\.random\b/, 'Math.random (take a `Random` as an argument)'],
  [/\bset(Timeout|Interval|Immediate)\b/, 'a timer (answer with a deadline)'],
  [/\bprocess\./, 'process (pass what is needed in)'],
  [/\bconsole\./, 'console (emit an effect)'],
  [/\basync\b|\bawait\b|\bPromise\b/, 'async code (answer with an effect; the driver awaits)'],
  [/\bperformance\./, 'performance (take `now` as an argument)'],
];

/** Files whose purpose is a port that adapters implement asynchronously. */
const PORTS: ReadonlySet<string> = new Set([
  'src/daemon/witness/store.ts',
  'src/lib/clock.ts',
  'src/mirror/port.ts',
  'src/raft/log-store.ts',
  'src/replica/port.ts',
  'src/volume/lock-port.ts',
  'src/volume/port.ts',
]);

/** It has only types and constants, which the daemon's parts share with the guardian. */
const GUARDIAN_WIRE = `${GUARDIAN}messages.ts`;

type Source = { readonly path: string; readonly text: string };

function walk(directory: string): string[] {
  return readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? walk(join(directory, entry.name)) : [join(directory, entry.name)],
  );
}

function moduleOf(path: string): string {
  return path.split('/')[1] ?? '';
}

function importsOf(source: Source): string[] {
  return [...source.text.matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g)].map((match) =>
    normalize(join(dirname(source.path), match[1] ?? '')),
  );
}

function directionProblems(source: Source): string[] {
  const from = moduleOf(source.path);
  return importsOf(source).flatMap((target) => {
    const to = moduleOf(target);
    const [low, high] = [LAYERS.indexOf(to), LAYERS.indexOf(from)];
    if (low < 0 || high < 0) return [`${source.path}: unknown module ${low < 0 ? to : from}`];
    if (source.path.startsWith(GUARDIAN) && !target.startsWith(GUARDIAN) && low > 1)
      return [`${source.path}: the guardian imports lib and linux only, not ${to}`];
    if (isPure(source.path) && (to === 'linux' || isAdapter(target)) && target !== GUARDIAN_WIRE)
      return [`${source.path}: is pure, yet imports ${target}`];
    return low <= high ? [] : [`${source.path}: ${from} must not import ${to} (layers go down)`];
  });
}

const OLD_RULES = 'src/cluster/upgrade/';

function oldRuleProblems(source: Source): string[] {
  if (!source.path.startsWith('src/') || moduleOf(source.path) === 'cluster') return [];
  return importsOf(source)
    .filter((target) => target.startsWith(OLD_RULES))
    .map((target) => `${source.path}: only cluster knows old releases, so do not import ${target}`);
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/(^|[^:'"])\/\/.*$/gm, '$1');
}

function purityProblems(source: Source): string[] {
  if (!isPure(source.path)) return [];
  if (PORTS.has(source.path) || !source.path.endsWith('.ts')) return [];
  const text = withoutComments(source.text);
  return IMPURITIES.filter(([pattern]) => pattern.test(text)).map(
    ([, instead]) => `${source.path}: is pure, yet uses ${instead}`,
  );
}

function nativeProblems(source: Source): string[] {
  if (!source.path.startsWith('src/') || source.path.startsWith('src/linux/')) return [];
  // The demo stands outside the nodes, and starts and kills them.
  if (source.path === 'src/holdfast.js' || source.path.startsWith('src/demo/')) return [];
  const native = /from '(node:child_process|koffi)'|import\('(node:child_process|koffi)'\)/;
  return native.test(source.text)
    ? [`${source.path}: child processes and native calls belong to src/linux`]
    : [];
}

const CONVERSION = 'src/conversion/';

/** The formats of the early releases stay in one folder. */
function conversionProblems(source: Source): string[] {
  if (source.path.startsWith(CONVERSION)) return [];
  return importsOf(source)
    .filter((target) => target.startsWith(CONVERSION) && target !== `${CONVERSION}index.ts`)
    .map((target) => `${source.path}: imports ${target}, and not the entrance of the conversion`);
}

/** What takes seconds with many groups is computed by the process that asks; a daemon has heartbeats to send. */
const FOR_ASKERS = /(^|\/)what-if\/what-if\.ts$/;
const ASKERS = ['src/cli/', 'src/dashboard/'];

function loopProblems(source: Source): string[] {
  if (!source.path.startsWith('src/') || isIn(ASKERS, source.path)) return [];
  const values = /import (?!type )[^;]*?from '([^']+)'|import\('([^']+)'\)/g;
  const used = [...source.text.matchAll(values)].some(([, from = '', late = '']) =>
    FOR_ASKERS.test(from || late),
  );
  return used ? [`${source.path}: holds up the daemon's loop; answer with the snapshot`] : [];
}

/** A program trusts the files of the namespace that it enters, and a path through /proc/PID/root obeys its mounts. */
const ENTERS_NAMESPACE =
  /\bnsenter\b|--namespace\b|\bu?mount\b[^;\]]*[' ]-N\b|\bsetns\b|\/proc\/\S+\/root(\/|\$\{)/;
const UNMOUNTER = 'src/linux/disk/unmounter/main.js';

function namespaceProblems({ path, text }: Source): string[] {
  const found = path === UNMOUNTER ? null : ENTERS_NAMESPACE.exec(withoutComments(text));
  return found === null
    ? []
    : [`${path}: enters a namespace by ${found[0]} (only ${UNMOUNTER} may)`];
}

/** In a list of arguments, or as a command of a script. Without a file, each `sync` does the same. */
const BARE_SYNC_ARGV = /(?:\w\(\[?|[=:] \[)\s*'sync',(?!\s*'-[df]')/;
const BARE_SYNC_COMMAND =
  /(?:^\s*|[;&|{(]\s+|['"`+]|[#$] |\b(?:then|do|else|exec|sudo) )sync +["'$/.A-Z]/m;

function syncProblems({ path, text }: Source): string[] {
  if (/^(test|benchmarks)\//.test(path)) return [];
  const code = CODE.test(path) ? withoutComments(text) : text;
  return BARE_SYNC_ARGV.test(code) || BARE_SYNC_COMMAND.test(code)
    ? [`${path}: runs sync on a file, which uutils ignores (use syncArgv, or sync -d or -f)`]
    : [];
}

function widthProblems({ path, text }: Source): string[] {
  const long = text.split('\n').findIndex((line) => line.length > 120);
  return long >= 0 ? [`${path}:${long + 1}: a line of more than 120 characters`] : [];
}

function styleProblems(source: Source): string[] {
  const opening = /^(#!.*\n)?\/(\*\*|\/)/;
  const banned = /(Manager|Handler|Service|Helper|Util)(s)?\.ts$|(^|\/)(util|utils|helpers)\//i;
  return [
    ...(source.path.startsWith('src/') && !opening.test(source.text) && !hasDocOnTop(source.text)
      ? [`${source.path}: open with a comment that says what the file is`]
      : []),
    ...(banned.test(source.path) ? [`${source.path}: name it after what it is`] : []),
    ...(/catch\s*(\([^)]*\))?\s*\{\s*\}/.test(source.text)
      ? [`${source.path}: an empty catch: say why nothing is done`]
      : []),
  ];
}

/** The folders of the three largest modules. A new one is a new subject, and gets a line in its module's page. */
const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  daemon: [...DAEMON_SUBJECTS, 'questions', 'trace'],
  resources: ['storage', 'network', 'programs', 'services', 'prerequisites', 'local-files'],
  operator: [
    'api',
    'server',
    'orders',
    'results',
    'status',
    'explain',
    'metrics',
    'notify',
    'what-if',
  ],
};
/** What joins the subjects. */
const TOP_OF_DAEMON =
  /^(README|context|driver|effects|end-request|events|leave|lifecycle|reactor|runtime|systemd-watchdog|world)\./;
const DRAWER = /\/(adapters|types|views?|common|shared|misc)\//;

/** The rule for a new file in `src/README.md`. Tests have the same shape, and a folder for what they share. */
function placeProblems({ path }: Source): string[] {
  const [top = '', module = '', second = '', third] = path.split('/');
  const isTest = top === 'test';
  if (top !== 'src' && !(isTest && module in SUBJECTS)) return [];
  if (DRAWER.test(path)) return [`${path}: lies in a drawer (sort it by its subject)`];
  if (path.includes('/io/') && !(module === 'daemon' && DAEMON_SUBJECTS.includes(second)))
    return [`${path}: only a subject of the daemon has an io/`];
  if (third === undefined)
    return module === 'daemon' && !isTest && !TOP_OF_DAEMON.test(second)
      ? [`${path}: belongs in the folder of its subject`]
      : [];
  const isShared = isTest && ['support', 'scenarios'].includes(second);
  return isShared || (SUBJECTS[module]?.includes(second) ?? true)
    ? []
    : [
        `${path}: ${second} is no subject of ${module} (see "Where a new file goes" in src/README.md)`,
      ];
}

/** Imports may stand before the opening comment. */
function hasDocOnTop(text: string): boolean {
  const rest = text.replace(/^(import[\s\S]*?;\n)+/, '').trimStart();
  return rest.startsWith('/**');
}

const WORKPLACE = [
  ['/wo', 'rk/'].join(''),
  ['registry.', 'npmjs'].join(''),
  ['/tmp/', 'hf'].join(''),
];

function workplaceProblems(source: Source): string[] {
  return WORKPLACE.filter((word) => source.text.includes(word)).map(
    (word) => `${source.path}: names a place of one machine: ${word}`,
  );
}

/** Programs and words that put a Unix socket on a network. An order on the operator socket runs commands as root. */
const FORWARDERS =
  /\bsocat\b|\bUNIX-(CONNECT|CLIENT)\b|\bproxy_pass\b(?! http:\/\/127\.0\.0\.1:\d+;)|\breverse_proxy\b|\bunix@/i;

function socketProblems({ path, text }: Source): string[] {
  const found = /^(test|benchmarks)\//.test(path) ? null : FORWARDERS.exec(text);
  return found === null ? [] : [`${path}: puts a Unix socket on a network: ${found[0]}`];
}

/** The name of a document that is not in the repository. */
const OLD_DESIGN = /\bDESIG[N]\b/;

function referenceProblems({ path, text }: Source): string[] {
  return OLD_DESIGN.test(text)
    ? [`${path}: refer to a section of src/README.md for the design`]
    : [];
}

const MAX_README_LINES = 150;

function pageLengthProblems({ path, text }: Source): string[] {
  const lines = text.trimEnd().split('\n').length;
  if (path === 'README.md' && lines > MAX_README_LINES)
    return [`${path}: ${lines} lines, but at most ${MAX_README_LINES} (the manual is in docs/)`];
  return [];
}

/** Matches no pattern (`*.test.ts`), absolute path or URL. */
const FILE_NAME = /(?<![\w./*>}-])(?:\.\.?\/)*\w[\w./-]*\.(?:ts|sh)\b/g;
const LOCAL_LINK = /\]\((?!\w+:)([^)#\s]+)[^)]*\)/g;

/** A link is relative to its page. A name may also be the end of a path, such as `raft/core.ts`. */
function missingFileProblems({ path, text }: Source): string[] {
  if (!path.endsWith('.md')) return [];
  const isBeside = (name: string): boolean => existsSync(join(root, dirname(path), name));
  const isInTree = (name: string): boolean =>
    existsSync(join(root, name)) || sources.some((source) => source.endsWith(`/${name}`));
  const links = [...text.matchAll(LOCAL_LINK)].map(([, target = '']) => target);
  const prose = text.replace(/^```ts.*?^```/gms, '');
  const names = (prose.match(FILE_NAME) ?? []).filter((name) => !isInTree(name));
  return [...new Set([...links, ...names])]
    .filter((name) => !isBeside(name))
    .map((name) => `${path}: names ${name}, which does not exist`);
}

const LINK_TO_HEADING = /\]\(((?:[\w./-]+\.md)?)#([^)\s]+)\)/g;

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(text: string): string[] {
  const headings = text.replace(/^```.*?^```/gms, '').match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function missingHeadingProblems({ path, text }: Source): string[] {
  if (!path.endsWith('.md')) return [];
  return [...text.matchAll(LINK_TO_HEADING)].flatMap(([, page = '', anchor = '']) => {
    const target = join(dirname(path), page);
    // A missing page is reported by the rule above.
    if (page !== '' && !sources.includes(target)) return [];
    return anchorsOf(page === '' ? text : read(target).text).includes(anchor)
      ? []
      : [`${path}: links to ${page}#${anchor}, which is no heading`];
  });
}

/** fast-check reports a failure only through its promise, so the test would end before it. */
function propertyProblems({ path, text }: Source): string[] {
  return /^\s*fc\.assert\(/m.test(text) ? [`${path}: does not await a property`] : [];
}

const CHECKS_OF_ANY_FILE = [
  placeProblems,
  propertyProblems,
  workplaceProblems,
  socketProblems,
  syncProblems,
  referenceProblems,
  pageLengthProblems,
  missingFileProblems,
  missingHeadingProblems,
] as const;

/** Words that the product does not say, and what it says instead. */
const FORBIDDEN: readonly (readonly [RegExp, string])[] = [
  [/\b((no|some|any|every)body|whoever|whatever)\b/i, 'name the actor'],
  [/\b(anew|mend)\b/i, 'say "again", "new" or "repair"'],
  [/holdfast drain|unstandby/, 'the verbs are standby and online'],
];
const COMMENT_OR_STRING = /\/\*.*?\*\/|\/\/[^\n]*|(['"])(?:\\.|[^\\\n])*?\1|`(?:\\.|[^`\\])*`/gs;

function wordProblems({ path, text }: Source): string[] {
  const code = text.replace(COMMENT_OR_STRING, (found) => (found.startsWith('/') ? '' : found));
  return FORBIDDEN.flatMap(([pattern, instead]) => {
    const word = pattern.exec(code)?.[0];
    return word === undefined ? [] : [`${path}: says "${word}" (${instead})`];
  });
}

/** The code that writes the history, carries it to the operator socket, or shows it to people. */
const FOR_PEOPLE: readonly string[] = [
  ...['api', 'explain', 'metrics', 'notify', 'server'].map((name) => `operator/${name}/`),
  'dashboard/',
  'cli/inspect/history.ts',
  'cli/help.ts',
  'cli/doctor/doctor.ts',
  'planner/timeline.ts',
  'operator/status/failover-estimate.ts',
  'operator/status/served-since.ts',
  'cluster/history.ts',
  'cluster/state.ts',
  'cluster/outages/records.ts',
  'daemon/raft/replica.ts',
  'daemon/effects.ts',
  'operator/status/questions.ts',
  'operator/orders/stale-changes.ts',
  'operator/status/derived-questions.ts',
  'operator/status/newest-entries.ts',
  ...[
    'observe',
    'history-lines',
    'timelines',
    'group-status',
    'volume-status',
    'why-not-served',
  ].map((name) => `operator/status/${name}.ts`),
];

function historyProblems({ path, text }: Source): string[] {
  if (FOR_PEOPLE.some((prefix) => path.startsWith(`src/${prefix}`))) return [];
  return /\bhistory\b(?!: \[\])/.test(text.replace(COMMENT_OR_STRING, ''))
    ? [`${path}: reads the history, which forgets (keep what a decision needs in the state)`]
    : [];
}

/** Ways to make code shorter that make it harder to read. */
const SQUEEZES: readonly (readonly [RegExp, string])[] = [
  [
    /\b(const|let) \[?one\b(?![:\w])|\(one(: [^()]+|, \w+)?\)(: [^=]+)? (=>|\{)/,
    'has a variable called `one` (name it after what it holds)',
  ],
  [
    /\.\.\.(\[[^[\]]*\]|\{[^{}]*\})\s*[,\]}](?!\s*[=:])/,
    'spreads a literal into a literal (write one literal)',
  ],
];

function squeezeProblems({ path, text }: Source): string[] {
  const code = text.replace(COMMENT_OR_STRING, "''");
  return SQUEEZES.filter(([pattern]) => pattern.test(code)).map(([, what]) => `${path}: ${what}`);
}

const CHECKS = [
  squeezeProblems,
  wordProblems,
  historyProblems,
  directionProblems,
  oldRuleProblems,
  conversionProblems,
  purityProblems,
  nativeProblems,
  loopProblems,
  namespaceProblems,
  ({ path, text }: Source) => blockingProblems({ path, text: withoutComments(text) }),
  ({ path, text }: Source) => unsafePathProblems({ path, text: withoutComments(text) }),
  widthProblems,
  styleProblems,
  ...CHECKS_OF_ANY_FILE,
] as const;

const CODE = /\.(ts|js|mjs)$/;
const read = (path: string): Source => ({ path, text: readFileSync(join(root, path), 'utf8') });
const sources = ['src', 'test', 'benchmarks', 'config', 'docker', 'docs']
  .filter((name) => existsSync(join(root, name)))
  .flatMap(walk)
  .map((path) => relative(root, join(root, path)))
  .concat('README.md');

/** Takes away each file that imports none of the others. A circle stays, with the files that lead into it. */
function circleIn(files: readonly Source[]): string[] {
  const paths = files.map(({ path }) => path);
  const rest = files.filter((name) => importsOf(name).some((target) => paths.includes(target)));
  return rest.length === files.length ? paths : circleIn(rest);
}

describe('the tree', () => {
  it('keeps every rule of the house', () => {
    const problems = sources.flatMap((path) => {
      const source = read(path);
      if (path.startsWith('src/') && CODE.test(path))
        return CHECKS.flatMap((check) => check(source));
      const always = CHECKS_OF_ANY_FILE.flatMap((check) => check(source));
      return CODE.test(path)
        ? [...widthProblems(source), ...squeezeProblems(source), ...always]
        : always;
    });
    expect(problems).toEqual([]);
  });

  it('has no circle of imports in the daemon', () => {
    expect(circleIn(sources.filter((path) => /^src\/daemon\/.*ts$/.test(path)).map(read))).toEqual(
      [],
    );
    expect(circleIn([{ path: 'a.ts', text: "import './a.ts'" }])).toEqual(['a.ts']);
  });

  it('has each file that may block the loop, or trust a name', () => {
    const excepted = [EXCEPTIONS, PATH_EXCEPTIONS]
      .flatMap(Object.values)
      .flatMap((files) => Object.keys(files));
    expect(excepted.filter((path) => !sources.includes(`src/${path}`))).toEqual([]);
  });

  it('has one page for each module', () => {
    const modules = readdirSync(join(root, 'src')).filter((name) =>
      statSync(join(root, 'src', name)).isDirectory(),
    );
    const missing = modules.filter((name) => !sources.includes(`src/${name}/README.md`));
    expect(missing).toEqual([]);
  });
});

describe('each rule reports a file that breaks it', () => {
  const cases: readonly (readonly [string, Source, RegExp])[] = [
    [
      'an import that goes up',
      { path: 'src/raft/x.ts', text: "/** x */\nimport { a } from '../mesh/mesh.ts';" },
      /must not import mesh/,
    ],
    [
      'a planner that knows an old release',
      {
        path: 'src/planner/x.ts',
        text: "/** x */\nimport { a } from '../cluster/upgrade/levels.ts';",
      },
      /only cluster knows old releases/,
    ],
    [
      'an old format outside the conversion',
      { path: 'src/cli/x.ts', text: "/** x */\nimport { a } from '../conversion/state.ts';" },
      /not the entrance of the conversion/,
    ],
    [
      'a guardian that knows too much',
      {
        path: 'src/lease/guardian/x.ts',
        text: "/** x */\nimport { a } from '../../raft/types.ts';",
      },
      /lib and linux only/,
    ],
    [
      'a clock in pure code',
      { path: 'src/raft/x.ts', text: '/** x */\nexport const t = Date.now();' },
      /is pure/,
    ],
    [
      'a clock in a part of the daemon',
      { path: 'src/daemon/witness/x.ts', text: '/** x */\nexport const t = Date.now();' },
      /is pure/,
    ],
    [
      'a part that imports its io',
      { path: 'src/daemon/lease/x.ts', text: "/** x */\nimport { a } from './io/y.ts';" },
      /is pure, yet imports/,
    ],
    ...(
      [
        ['a folder for a kind of code', 'src/lease/adapters/x.ts', /lies in a drawer/],
        ['a folder of the daemon without a subject', 'src/daemon/peers/x.ts', /no subject/],
        ['a type outside the families', 'src/resources/flag/agent.ts', /no subject/],
        ['a test outside the shape of src', 'test/operator/cli/x.test.ts', /no subject/],
        ['a part beside the driver', 'src/daemon/x.ts', /folder of its subject/],
        ['an io/ that would escape the rules of pure code', 'src/raft/io/x.ts', /has an io/],
      ] as const
    ).map(([name, path, expected]) => [name, { path, text: '' }, expected] as const),
    [
      'a process started outside src/linux',
      { path: 'src/daemon/x.ts', text: "/** x */\nimport { spawn } from 'node:child_process';" },
      /belong to src\/linux/,
    ],
    [
      'a daemon that answers what would happen',
      {
        path: 'src/daemon/x.ts',
        text: "/** x */\nimport { type ClusterSnapshot, whatIf } from '../what-if/what-if.ts';",
      },
      /holds up the daemon's loop/,
    ],
    [
      'a file without an opening comment',
      { path: 'src/raft/x.ts', text: 'export const a = 1;' },
      /open with a comment/,
    ],
    [
      'a variable without a meaning',
      { path: 'src/daemon/x.ts', text: '/** x */\nnames.map((one) => one.length);' },
      /variable called `one`/,
    ],
    [
      'a literal that is spread into a literal',
      { path: 'src/daemon/x.ts', text: '/** x */\nconst all = [...[1, 2], ...[3]];' },
      /spreads a literal/,
    ],
    [
      'a swallowed error',
      { path: 'src/daemon/x.ts', text: '/** x */\ntry { a(); } catch {}' },
      /empty catch/,
    ],
    [
      'a path of one machine',
      { path: 'src/daemon/x.ts', text: `/** x */\nconst p = '${WORKPLACE[0]}x';` },
      /one machine/,
    ],
    [
      'a recipe that gives everybody root',
      { path: 'config/x.yaml', text: 'socat TCP-LISTEN:9413,fork UNIX-CONNECT:/run/x.sock' },
      /on a network: socat/,
    ],
    [
      'a proxy in front of a Unix socket',
      { path: 'docs/x.md', text: 'proxy_pass http://unix:/run/holdfast/holdfast.sock;' },
      /puts a Unix socket on a network/,
    ],
    [
      'a reference to a design outside the repository',
      { path: 'test/x.ts', text: `/** ${'design'.toUpperCase()} §7 */` },
      /refer to a section/,
    ],
    ['a long front page', { path: 'README.md', text: 'x\n'.repeat(151) }, /151 lines/],
    [
      'a link to a heading that another page lacks',
      { path: 'docs/x.md', text: '## Gone\n[the limits](install/limits.md#gone)' },
      /limits.md#gone, which is no heading/,
    ],
    [
      'a page that names a file in the wrong folder',
      { path: 'src/raft/README.md', text: 'See `lease/election.ts`.' },
      /names lease\/election.ts, which does not exist/,
    ],
    [
      'a link that leads nowhere from its page',
      { path: 'test/README.md', text: '[the planner](planner.ts#L1)' },
      /names planner.ts, which does not exist/,
    ],
    [
      'a sentence without an actor',
      { path: 'src/cli/x.ts', text: "/** x */\nsay('see http://x: nobody leads');" },
      /name the actor/,
    ],
    [
      'a decision that reads the history',
      { path: 'src/cluster/x.ts', text: '/** x */\nconst last = state.history.at(-1);' },
      /reads the history/,
    ],
    ...(
      [
        ['a synchronous read of a disk', "readFileSync('/etc/fstab');", /block the loop in 1 /],
        ['a synchronous call on an unknown path', 'fs.statSync(path);', /block the loop in 1 /],
        ['a read of the memory of a process', "readFileSync('/proc/1/maps');", /block the loop/],
        ['a program in another namespace', "run(['nsenter', '-m', 'ls']);", /enters a namespace/],
        [
          'an unmount by --namespace',
          "run(['umount', '--namespace', file]);",
          /enters a namespace/,
        ],
        ['an unmount by -N', "run(['umount', '-l', '-N', file]);", /enters a namespace/],
        ['a path in another namespace', "open('/proc/7/root/etc');", /enters a namespace/],
        ['a late import', "await import('./y.ts');", /block the loop in 1 /],
        ['an unknown C function', "call('int fsync(int fd)');", /binds fsync/],
        ['a C call that waits', 'cLibrary().syncfs(fd);', /use callInThreadPool/],
        ['a call outside the shares', "import { stat } from 'node:fs/promises';", /all threads/],
      ] as const
    ).map(([name, text, expected]) => [name, { path: 'src/daemon/x.ts', text }, expected] as const),
    ...(
      [
        ['a change by name', "import { chmod } from '../linux/files.ts'; chmod(path, 0);"],
        ['a read under another name', "import { readFile as get } from 'node:fs'; get(path);"],
        [
          'a write where all users may',
          "import { openSync } from 'node:fs'; openSync('/run/lock/x');",
        ],
        ['a path through a process', "import { open } from 'node:fs'; open('/proc/7/root/x');"],
        [
          'an open of an entry that may be a link',
          `import { open } from 'node:fs'; open(\`\${handle}/x\`);`,
        ],
        ['a removal of a pinned tree', "import { rm } from 'node:fs'; rm(handle, { recursive });"],
        ['a rename to any place', "import { rename } from 'node:fs'; rename('/run/x', path);"],
        ['a command that changes an owner', "run(['chown', user, path]);"],
        ['a script that changes a mode', "run(['sh', '-c', 'true && chmod 644 $0', path]);"],
      ] as const
    ).map(
      ([name, text]) => [name, { path: 'src/daemon/x.ts', text }, /trusts a name in 1 /] as const,
    ),
    [
      'a step of root for a database',
      { path: 'src/resources/services/redis/x.ts', text: 'setup.asRoot.run(...argv);' },
      /trusts a name in 1 /,
    ],
    [
      'file operations that the rule cannot see',
      { path: 'src/daemon/x.ts', text: "import * as fs from 'node:fs';" },
      /each file operation by its name/,
    ],
    [
      'a property that is not awaited',
      { path: 'test/x.test.ts', text: '  fc.assert(property);' },
      /does not await a property/,
    ],
    ...(
      [
        ['a bare sync as a step', 'src/daemon/x.ts', "setup.run('sync', ...paths);"],
        ['a bare sync as a command', 'src/daemon/x.ts', "run(['sync', device]);"],
        ['a bare sync in a script', 'src/daemon/x.ts', `const script = 'rm "$0" && sync "$1"';`],
        ['a bare sync in a package', 'config/package/x', 'set -e\nsync /etc/holdfast'],
        ['a bare sync in the manual', 'docs/x.md', 'Then run `sync FILE`.'],
      ] as const
    ).map(([name, path, text]) => [name, { path, text }, /runs sync on a file/] as const),
    [
      'a long line',
      { path: 'src/daemon/x.ts', text: `/** ${'x'.repeat(120)} */` },
      /more than 120 characters/,
    ],
  ];
  it.each(cases)('%s', (_name, source, expected) => {
    expect(CHECKS.flatMap((check) => check(source)).join('\n')).toMatch(expected);
  });
});
