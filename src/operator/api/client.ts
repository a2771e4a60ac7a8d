/** The HTTP client for the daemon's Unix socket. Each request has a deadline, and each answer a size limit. */
import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { LONGEST_TIMER_MS } from '../../lib/clock.ts';
import { isComposite } from '../../lib/equal.ts';
import { HoldfastError, isProblemCode, messageOf } from '../../lib/error.ts';
import { PLAIN_PATHS, routeOf } from './operations.ts';
import type { Answer, AnswerOf, InputOf, OperationName, WatchedEvent } from './operator.ts';

// An `import` would read every property of a module, and so load the whole of `fetch` for `http.WebSocket`.
const { request } = process.getBuiltinModule('node:http');
const { connect } = process.getBuiltinModule('node:net');

export const DEFAULT_SOCKET = '/run/holdfast/holdfast.sock';

/** Longer than the daemon's own bound of a request. */
const ANSWER_LIMIT_MS = 20_000;
const MAX_ANSWER_BYTES = 32 << 20;
/** The daemon sends a sign of life every ten seconds. */
const SILENCE_LIMIT_MS = 35_000;

export class Client {
  readonly socketPath: string;

  readonly #reason: string;
  readonly #operator: string | undefined;

  /** `reason` and `operator` go into the history with each order. */
  constructor(socketPath: string, reason = '', operator?: string) {
    this.#operator = operator;
    this.socketPath = socketPath;
    this.#reason = reason;
  }

  /**
   * Runs an operation of `operations.ts`. `limitMs` covers everything from the connect to the answer's last byte.
   * @throws {HoldfastError} the daemon's own refusal, DAEMON_UNREACHABLE, REQUEST_TIMED_OUT or BAD_ANSWER.
   */
  async call<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    limitMs = ANSWER_LIMIT_MS,
  ): Promise<AnswerOf<Name>> {
    const { method, path, body } = httpRequestOf(name, input as Fields);
    return (await this.#exchange(method, path, body, limitMs)) as AnswerOf<Name>;
  }

  /**
   * Calls `seen` for each event until the signal aborts (resolves) or the daemon goes away.
   * @throws {HoldfastError} DAEMON_UNREACHABLE
   */
  async watch(
    seen: (event: WatchedEvent) => void,
    { signal, after = null }: { readonly signal: AbortSignal; readonly after?: number | null },
  ): Promise<void> {
    try {
      const headers = after === null ? {} : { 'last-event-id': String(after) };
      const outgoing = this.#send({ method: 'GET', path: PLAIN_PATHS.events, headers, signal });
      outgoing.setTimeout(SILENCE_LIMIT_MS, () => outgoing.destroy(timedOut(SILENCE_LIMIT_MS)));
      const response = await responseTo(outgoing);
      if (response.statusCode !== 200) throw refusal(await textOf(response));
      let incomplete = '';
      response.setEncoding('utf8');
      for await (const chunk of response) {
        const frames = (incomplete + String(chunk)).split('\n\n');
        incomplete = frames.pop() ?? '';
        for (const frame of frames) {
          const data = /^data: (.*)$/m.exec(frame)?.[1];
          if (data !== undefined) seen(parse(data) as WatchedEvent);
        }
        if (incomplete.length > MAX_ANSWER_BYTES) throw new HoldfastError('BAD_ANSWER');
      }
    } catch (error) {
      if (signal.aborted) return;
      throw this.#unreachable(error);
    }
    throw this.#unreachable(new Error('the daemon ended the stream of events'));
  }

  async #exchange(
    method: string,
    path: string,
    body: string | null,
    limitMs: number,
  ): Promise<Answer<unknown>> {
    let isLate = false;
    let timer: NodeJS.Timeout | undefined;
    try {
      const outgoing = this.#send({ method, path }, body);
      const giveUp = (): void => {
        isLate = true;
        outgoing.destroy();
      };
      timer = setTimeout(giveUp, Math.min(Math.ceil(limitMs), LONGEST_TIMER_MS));
      const response = await responseTo(outgoing);
      const text = await textOf(response);
      if (response.statusCode !== 200) throw refusal(text);
      const answer = parse(text);
      if (!isComposite(answer) || !('data' in answer)) {
        throw new HoldfastError('BAD_ANSWER', { path });
      }
      return answer as Answer<unknown>;
    } catch (error) {
      throw isLate ? timedOut(limitMs) : this.#unreachable(error);
    } finally {
      clearTimeout(timer);
    }
  }

  #send(options: SendOptions, body: string | null = null): ClientRequest {
    const headers = { ...options.headers, ...(body !== null && this.#orderHeaders()) };
    const createConnection = () => connect({ path: this.socketPath });
    return request({ ...options, headers, createConnection }).end(body ?? undefined);
  }

  /** A question has none, because it leaves nothing in the history, and the name of a user takes a lookup. */
  #orderHeaders(): Readonly<Record<string, string>> {
    return {
      'content-type': 'application/json',
      'x-holdfast-operator': encodeURIComponent(this.#operator ?? operatorName()),
      ...(this.#reason !== '' && { 'x-holdfast-reason': encodeURIComponent(this.#reason) }),
    };
  }

  #unreachable(error: unknown): HoldfastError {
    if (error instanceof HoldfastError) return error;
    const context = { socket: this.socketPath, detail: messageOf(error) };
    return new HoldfastError('DAEMON_UNREACHABLE', context, { cause: error });
  }
}

type Fields = Readonly<Record<string, unknown>>;

/** The field that the path names goes there. The other fields are the query of a GET, or the body of a POST. */
function httpRequestOf(name: OperationName, input: Fields) {
  const { method, path: template, placeholder } = routeOf(name);
  const path =
    placeholder === null
      ? template
      : template.replace(`{${placeholder}}`, encodeURIComponent(String(input[placeholder])));
  const fields = Object.entries(input).filter(
    ([key, value]) => key !== placeholder && value !== undefined,
  );
  if (method === 'POST') return { method, path, body: JSON.stringify(Object.fromEntries(fields)) };
  const query = fields.map(([key, value]) => `${key}=${encodeURIComponent(String(value))}`);
  return { method, path: query.length === 0 ? path : `${path}?${query.join('&')}`, body: null };
}

type SendOptions = Pick<RequestOptions, 'method' | 'path' | 'signal'> & {
  readonly headers?: Readonly<Record<string, string>>;
};

const timedOut = (limitMs: number) => new HoldfastError('REQUEST_TIMED_OUT', { limitMs });

function responseTo(outgoing: ClientRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => outgoing.on('response', resolve).on('error', reject));
}

function textOf(response: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    response.setEncoding('utf8');
    response.on('data', (chunk: string) => {
      text += chunk;
      if (text.length > MAX_ANSWER_BYTES) response.destroy(new HoldfastError('BAD_ANSWER'));
    });
    response.on('end', () => resolve(text)).on('error', reject);
  });
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new HoldfastError('BAD_ANSWER', { begins: text.slice(0, 80) }, { cause: error });
  }
}

/** Turns the daemon's problem document back into its error. */
function refusal(text: string): HoldfastError {
  const problem = parse(text);
  const code: unknown = isComposite(problem) ? problem['code'] : undefined;
  if (!isComposite(problem) || typeof code !== 'string' || !isProblemCode(code)) {
    return new HoldfastError('BAD_ANSWER', { begins: text.slice(0, 80) });
  }
  const context = problem['context'];
  return new HoldfastError(code, isComposite(context) ? context : {});
}

/** For the history, beside the uid that the kernel knows. */
export function operatorName(): string {
  try {
    return process.env['SUDO_USER'] ?? process.getBuiltinModule('node:os').userInfo().username;
  } catch {
    // A user without an entry in the password file has no name.
    return `uid ${process.getuid?.() ?? 'unknown'}`;
  }
}
