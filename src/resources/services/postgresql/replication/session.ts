/**
 * One lasting session with the server on this node, as its superuser. A question ten times a second must not cost a
 * process, and a session that exists still answers when the clients have used up all connections.
 *
 * Any error ends the session, and the next statement begins a new one.
 */
import { KeyedMutex } from '../../../../linux/keyed-mutex.ts';
import { type Launched, launch } from '../../../../linux/process/launch.ts';
import { signalIfRunning } from '../../../../linux/process/process.ts';
import { commandEnvironment } from '../../../../linux/process/run.ts';
import type { LegPlace } from '../../legs.ts';
import { psqlOnInput } from '../psql.ts';
import { causeIn, stepFailure } from './names.ts';

/** Its own commits must not wait for the standby. No setting of the user may end it, or log a password's hash. */
const PRELUDE = `set role none; set client_encoding = 'UTF8'; set lc_messages = 'C';
set synchronous_commit = local; set default_transaction_read_only = off;
set default_transaction_isolation = 'read committed';
set statement_timeout = 0; set idle_session_timeout = 0; set lock_timeout = '2s';
set log_statement = none; set log_duration = off; set log_min_duration_statement = -1;
set log_min_duration_sample = -1; set log_transaction_sample_rate = 0; set log_min_error_statement = panic;
select 'set transaction_timeout = 0' from pg_settings where name = 'transaction_timeout' \\gexec\n`;
const END = 'holdfast: end of answer\n';

type Turn = PromiseWithResolvers<string>;

export class Session {
  readonly #turns = new KeyedMutex();
  #psql: Launched | null = null;
  #turn: Turn | null = null;

  get isOpen(): boolean {
    return this.#psql !== null;
  }

  /** What the statements print, trimmed. @throws HoldfastError REPLICA_STEP_FAILED */
  query(place: LegPlace, sql: string): Promise<string> {
    return this.#turns.run(null, async () => {
      const prelude = this.#psql === null ? PRELUDE : '';
      const psql = this.#psql ?? (await this.#begin(place));
      this.#turn = Promise.withResolvers();
      psql.input?.write(`${prelude}${sql};\n\\echo ${END}`);
      return (await this.#turn.promise).trim();
    });
  }

  /** Also fails the statement that runs. */
  close(): void {
    if (this.#psql !== null) this.#end(this.#psql, 'the session was closed');
  }

  async #begin({ site, setup }: LegPlace): Promise<Launched> {
    const psql = await launch({
      argv: [...setup.prefix, ...psqlOnInput(site)],
      environment: commandEnvironment(),
      directory: '/',
      input: 'pipe',
      output: 'pipes',
    });
    let [output, errors] = ['', ''];
    psql.input?.on('error', () => {}); // The end of the errors says why.
    psql.output?.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (!output.endsWith(END) || this.#psql !== psql) return;
      this.#turn?.resolve(output.slice(0, -END.length));
      [output, errors] = ['', ''];
    });
    psql.errors?.setEncoding('utf8').on('data', (text: string) => {
      errors += text;
    });
    psql.errors?.once('close', () => this.#end(psql, causeIn(errors)));
    this.#psql = psql;
    return psql;
  }

  #end(psql: Launched, why: string): void {
    if (this.#psql !== psql) return;
    this.#psql = null;
    this.#turn?.reject(stepFailure(why));
    // After SIGINT, psql would cancel its statement. This signal only ends the connection.
    signalIfRunning(psql.mark, 'SIGKILL');
  }
}

/** For statements that may take long, in a session of their own. */
export async function queryApart({ site, setup }: LegPlace, sql: string): Promise<string> {
  const { status, stdout, stderr } = await setup.askWith(
    `${PRELUDE}${sql};\n`,
    ...psqlOnInput(site),
  );
  if (status !== 0) throw stepFailure(causeIn(stderr));
  return stdout.trim();
}
