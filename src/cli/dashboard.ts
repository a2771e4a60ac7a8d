/** `holdfast dashboard`: serves the page until it is interrupted. */
import { once } from 'node:events';
import { Dashboard } from '../dashboard/server.ts';
import { operatorName } from './client.ts';
import { type CommandContext, interruptible, printResult } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';

/** @throws {HoldfastError} PORT_IN_USE, LISTEN_FAILED; DAEMON_UNREACHABLE when no daemon answers at the beginning. */
export async function dashboard(
  context: CommandContext,
  { port }: { readonly port: number },
): Promise<ExitCode> {
  const { client } = context;
  // Fail now if no daemon answers, instead of serving an empty page.
  const { clusterId, answeredBy } = await client.get('/v1/status');
  const operator = encodeURIComponent(operatorName());
  const page = new Dashboard({ socketPath: client.socketPath, port, operator });
  const link = await page.start();
  printResult(context, { link }, [
    `open this link in a browser to see cluster ${clusterId} as ${answeredBy} sees it:`,
    link,
    'the link works in one browser only, which gets your rights; Ctrl-C ends the dashboard',
  ]);
  await interruptible((signal) => once(signal, 'abort'));
  await page.stop();
  return EXIT.ok;
}
