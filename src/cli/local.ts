/** The commands that need no running daemon: `config check`, `config schema`, `identity`, and `run` itself. */
import type { ConfigOverrides } from '../config/load.ts';
import { type CommandContext, printResult, problemOf } from './command.ts';
import { EXIT, type ExitCode, startExitCodeOf } from './exit-codes.ts';
import { counted, renderError, renderFaults } from './render/faults.ts';

/**
 * Prints the faults of a node's file, or of a file for `holdfast apply`. With `upgrade`, it only throws what would keep
 * the daemon from starting, which tolerates some faults on a node that has run.
 */
export async function checkFile(
  context: CommandContext,
  file: string,
  { node, upgrade }: { readonly node?: string; readonly upgrade?: true },
): Promise<ExitCode> {
  const { checkNodeFile, hasGroupsOnly, loadConfig } = await import('../config/load.ts');
  const { checkGroups } = await import('../config/groups-file.ts');
  const { readSource } = await import('../config/source.ts');
  const { overridesOf } = await import('../config/environment.ts');
  const overrides = overridesOf(process.env, { node, anyNode: true });
  if (upgrade) return await loadConfig(file, overrides).then(() => EXIT.ok);
  const source = await readSource(file);
  const { config, wanted, faults } = hasGroupsOnly(source.value)
    ? { config: null, ...checkGroups(source, null) }
    : { wanted: null, ...checkNodeFile(source, overrides) };
  const errors = faults.filter((fault) => fault.severity === 'error').length;
  const warnings = faults.length - errors;
  if (context.json) context.printJson({ ok: errors === 0, errors, warnings, faults });
  else {
    const { groups: all = [], volumes } = config ?? wanted ?? {};
    const groups =
      counted(all.length, 'group') + (volumes ? `, ${counted(volumes.length, 'volume')}` : '');
    const good = config
      ? `good for ${counted(config.members.length, 'member')}, ${groups}`
      : `good, ${groups}; \`holdfast apply --dry-run\` also checks nodes and disks`;
    const summary = errors > 0 ? counted(errors, 'error') : good;
    context.print([...renderFaults(context.terminal, faults), `${source.file}: ${summary}`]);
  }
  return errors === 0 ? EXIT.ok : EXIT.configuration;
}

/** For the editors of `holdfast.yaml`; the repository has it as `config/holdfast.schema.json`. */
export async function printSchema(context: CommandContext): Promise<ExitCode> {
  const { configJsonSchema } = await import('../config/json-schema.ts');
  context.print([JSON.stringify(configJsonSchema(), null, 2)]);
  return EXIT.ok;
}

/** Makes the key of this node where there is none, and prints the peer id that `members:` wants. */
export async function identity(context: CommandContext, options: { dataDirectory: string }) {
  const { loadOrCreateIdentity } = await import('../mesh/identity.ts');
  const { peerId } = await loadOrCreateIdentity(options.dataDirectory);
  return printResult(context, { ok: true, peerId }, [peerId]);
}

export type RunOptions = {
  readonly config: string;
  readonly node?: string | undefined;
  readonly dataDirectory?: string | undefined;
  readonly logFile?: string | undefined;
  readonly logFormat?: 'text' | 'json' | undefined;
  readonly trace?: string | undefined;
};

/** The interface of `src/main.ts`. That file is in a higher layer, so the launcher passes it in. */
export type LoadDaemon = () => Promise<{
  main(options: RunOptions, overrides: ConfigOverrides): Promise<void>;
}>;

/** Returns when the daemon runs. If the start fails, it prints the error and ends the process. */
export async function run(
  context: CommandContext,
  options: RunOptions,
  daemon: LoadDaemon,
): Promise<void> {
  try {
    const { overridesOf } = await import('../config/environment.ts');
    const { socket: socketPath } = context;
    const entry = await daemon();
    const { node, dataDirectory } = options;
    await entry.main(options, overridesOf(process.env, { node, dataDirectory, socketPath }));
  } catch (error) {
    if (context.json) context.printJson(problemOf(error));
    else process.stderr.write(`${renderError(context.terminal, error).join('\n')}\n`);
    process.exit(startExitCodeOf(error));
  }
}
