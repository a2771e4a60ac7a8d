/** The type `application`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { absolutePath, userName, words } from '../../values.ts';
import { environment, probe, progressSource, signalName } from '../values.ts';

export const applicationSchema = z
  .strictObject({
    command: words.optional(),
    prestart: z.boolean().optional(),
    start: words.optional(),
    'pid-file': absolutePath.optional(),
    stop: words.optional(),
    'stop-signal': signalName.optional(),
    reload: z
      .union([signalName, words], 'expected a signal such as SIGHUP, or a command')
      .optional(),
    recover: words.optional(),
    user: userName.optional(),
    directory: absolutePath.optional(),
    environment: environment.optional(),
    'environment-file': absolutePath.optional(),
    readiness: probe.optional(),
    progress: progressSource.optional(),
    monitor: probe.optional(),
  })
  .superRefine(({ command, prestart, start }, context) => {
    const refuse = (key: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [key], message });
    if ((command === undefined) === (start === undefined)) {
      refuse(
        'command',
        'it needs either `command` or `start`; use only `command` if the program stays in the foreground',
      );
    }
    if (prestart === true && command === undefined && start !== undefined) {
      refuse('prestart', '`prestart` needs `command`; remove `prestart`, or use `command`');
    }
  });

const STARTS_CONTAINER = /^(\S*\/)?(docker|podman|nerdctl|ctr) (container )?(run|start) /;

/** Only the container agent may run an engine as an application. */
const applicationInFile = applicationSchema.refine(
  ({ command, start = [] }) => !STARTS_CONTAINER.test((command ?? start).join(' ')),
  'this container would outlive the lease; use a resource of type `container`',
);

export const manifest: Manifest = {
  summary: 'A program that Holdfast starts and monitors.',
  class: 'application',
  claims: [{ parameter: 'pid-file', kind: 'pid file' }],
  schema: applicationInFile,
  perNode: [
    'command',
    'start',
    'pid-file',
    'stop',
    'reload',
    'recover',
    'user',
    'directory',
    'environment',
    'environment-file',
    'readiness',
    'monitor',
  ],
  timeouts: seconds({ start: 30, stop: 15, interval: 1, monitor: 5 }),
  descriptions: {
    command: 'The program and its arguments. It may fork into the background.',
    prestart: 'Runs `command` early. It must wait for the line `start` on standard input.',
    start: 'Instead of `command`: a script that leaves a program in the background.',
    'pid-file': 'The PID file of a program that forks into the background.',
    stop: 'A command that stops the application. It may take the whole `stop-timeout`.',
    'stop-signal':
      'The signal that stops the application if `stop` is missing or fails. Default: SIGTERM.',
    reload: 'For `holdfast reload`: a signal for the main process, such as SIGHUP, or a command.',
    directory: 'The working directory.',
  },
  provesStop: true,
  createAgent: async (tools) => new (await import('./agent.ts')).ApplicationAgent(tools),
};
