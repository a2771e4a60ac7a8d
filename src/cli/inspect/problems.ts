/** `holdfast problems [CODE]` prints cause and remedy of one problem code, or of all. */
import { HoldfastError, isProblemCode } from '../../lib/error.ts';
import { lasts, PROBLEMS, type ProblemCode } from '../../lib/problems.ts';
import { type CommandContext, usage } from '../command.ts';
import { EXIT, type ExitCode, exitCodeOf } from '../exit-codes.ts';
import { paint, type Terminal, wrapped } from '../render/terminal.ts';

export type ProblemsOptions = { readonly markdown?: boolean | undefined };

const CODES = Object.keys(PROBLEMS).filter(isProblemCode).toSorted();

/** @throws {HoldfastError} USAGE for an unknown code */
export async function problems(
  context: CommandContext,
  code: string | undefined,
  { markdown }: ProblemsOptions,
): Promise<ExitCode> {
  const codes = code === undefined ? CODES : [known(code.toUpperCase())];
  if (context.json) context.printJson({ ok: true, data: codes.map(problemOf) });
  else if (markdown === true) context.print([problemTable(codes)]);
  else context.print(codes.flatMap((listed) => renderProblem(context.terminal, listed)));
  return EXIT.ok;
}

function known(code: string): ProblemCode {
  if (isProblemCode(code)) return code;
  throw usage(`there is no code ${code}`);
}

function problemOf(code: ProblemCode) {
  return { code, exitStatus: exitCodeOf(new HoldfastError(code)), ...PROBLEMS[code] };
}

function renderProblem(terminal: Terminal, code: ProblemCode): readonly string[] {
  const { cause, remedy, exitStatus } = problemOf(code);
  const body = [
    `cause: ${cause}`,
    `remedy: ${remedy}`,
    ...(lasts(code) ? [`lasts: ${LASTS}`] : []),
    `exit status: ${exitStatus}`,
  ];
  return [
    paint(terminal, 'bold', code),
    ...body.flatMap((text) => wrapped(text, terminal.width - 2).map((line) => `  ${line}`)),
  ];
}

const LASTS =
  'the node does not try the group again until it is redefined, cleaned up, or served elsewhere';

const LASTING = CODES.filter(lasts)
  .map((code) => `\`${code}\``)
  .join(', ');

const HEAD = `# Every code, what it means, and what to do

\`npm run generate\` generates this page. A test checks that it is current.

The command line, the API and the log use the same codes. \`holdfast problems CODE\` explains one of them.

Some problems need an administrator. After a start has failed with one of the following codes,
${LASTS}:
${LASTING}.

| Code | Cause | Remedy | Exit |
| ---- | ----- | ------ | ---- |
`;

/** The whole file, without the newline at its end. */
export function problemTable(codes: readonly ProblemCode[] = CODES): string {
  const rows = codes.map(problemOf).map(({ code, cause, remedy, exitStatus }) => {
    return `| \`${code}\` | ${cell(cause)} | ${cell(remedy)} | ${exitStatus} |`;
  });
  return HEAD + rows.join('\n');
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ');
}
