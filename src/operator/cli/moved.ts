/**
 * The commands of release 0.1.0 that have another name now. The old name says where the command went, on stderr.
 * Then it runs the command, so that an upgrade breaks no script.
 */
import type { Command } from 'commander';

/** The new noun and verb, by old name. */
export const MOVED: Readonly<Record<string, readonly [noun: string, verb: string]>> = {
  promote: ['member', 'promote'],
  demote: ['member', 'demote'],
  leave: ['member', 'remove'],
  inherit: ['member', 'inherit'],
  identity: ['member', 'identity'],
  unmove: ['group', 'unmove'],
  drill: ['group', 'drill'],
  import: ['group', 'import'],
  plan: ['cluster', 'plan'],
  disarm: ['cluster', 'disarm'],
  arm: ['cluster', 'arm'],
  backup: ['cluster', 'backup'],
  restore: ['cluster', 'restore'],
  recover: ['cluster', 'recover'],
  report: ['debug', 'report'],
  replay: ['debug', 'replay'],
};

export function movedText(before: string, now: string): string {
  return `\`holdfast ${before}\` is now \`holdfast ${now}\``;
}

/** Adds a hidden command for each old name. Call it after all other commands are added. */
export function addMovedCommands(program: Command): void {
  const child = (parent: Command | undefined, name: string) =>
    parent?.commands.find((command) => command.name() === name);
  for (const [name, [noun, verb]] of Object.entries(MOVED)) {
    const notice = movedText(name, `${noun} ${verb}`);
    program
      .command(name, { hidden: true })
      .description(notice)
      .helpOption(false)
      .allowUnknownOption()
      .allowExcessArguments()
      .action(async (_options, old: Command) => {
        process.stderr.write(`note: ${notice}\n`);
        await child(child(program, noun), verb)?.parseAsync(old.args, { from: 'user' });
      });
  }
}
