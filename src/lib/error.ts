import { PROBLEMS, type ProblemCode } from './problems.ts';

/** What an operator reads: a stable code, why it happened, what to do, and the facts of this case. */
export type Problem = {
  readonly code: string;
  readonly cause: string;
  readonly remedy: string;
  readonly context: Readonly<Record<string, unknown>>;
};

/**
 * The one error class outside the pure core. The code is one of `problems.ts`, where cause and
 * remedy stand; `context` carries what differs from case to case (plain data).
 */
export class HoldfastError extends Error {
  override readonly name = 'HoldfastError';
  readonly code: ProblemCode;
  readonly context: Readonly<Record<string, unknown>>;

  constructor(
    code: ProblemCode,
    context: Readonly<Record<string, unknown>> = {},
    options?: { readonly cause?: unknown },
  ) {
    super(`${code}: ${PROBLEMS[code].cause}${describe(context)}`, options);
    this.code = code;
    this.context = context;
  }

  toProblem(): Problem {
    return problem(this.code, this.context);
  }
}

export function problem(
  code: ProblemCode,
  context: Readonly<Record<string, unknown>> = {},
): Problem {
  const { cause, remedy } = PROBLEMS[code];
  return { code, cause, remedy, context };
}

export function isProblemCode(code: string): code is ProblemCode {
  return Object.hasOwn(PROBLEMS, code);
}

export function hasCode<Code extends string>(
  error: unknown,
  ...codes: readonly Code[]
): error is HoldfastError & { readonly code: Code } {
  return error instanceof HoldfastError && codes.some((code) => code === error.code);
}

/** The message of a thrown value, which need not be an `Error`. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * The text that follows an error's code, so it does not repeat the code. A sentence of its own stands alone, because
 * with the cause before it, `status` would have no space left for it.
 */
export function detailOf(error: unknown): string {
  if (!(error instanceof HoldfastError)) return messageOf(error);
  const { detail, ...facts } = error.context;
  if (typeof detail === 'string' && Object.keys(facts).length === 0) return detail;
  return error.message.slice(`${error.code}: `.length);
}

function describe(context: Readonly<Record<string, unknown>>): string {
  const facts = Object.entries(context).map(([key, value]) => `${key}=${plain(value)}`);
  return facts.length === 0 ? '' : ` (${facts.join(', ')})`;
}

export function plain(value: unknown): string {
  if (typeof value === 'string') return value;
  // Reservation keys are bigints, which JSON does not know.
  const text = JSON.stringify(value, (_key, inner: unknown) =>
    typeof inner === 'bigint' ? `0x${inner.toString(16)}` : inner,
  );
  return text ?? String(value);
}
