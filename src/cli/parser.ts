/** What Holdfast adds to the parser of the command line. `program.ts` declares the commands with it. */
import { Command, type Option, type ParseOptionsResult } from 'commander';

/** A wrapper gives these as defaults, and its caller overrides them. They say where and how, and not what. */
const LAST_ONE_COUNTS = [
  'socket',
  'config',
  'dataDirectory',
  'timeout',
  'because',
  'logFile',
  'logFormat',
  'trace',
];

/** Refuses a second value for any other option that takes one. Commander itself would drop the first value. */
class StrictCommand extends Command {
  override createCommand(name?: string): Command {
    return new StrictCommand(name);
  }

  override addOption(option: Option): this {
    // This listener runs before the one that stores the value.
    if (option.required) this.on(`option:${option.name()}`, () => this.#refuseRepeat(option));
    return super.addOption(option);
  }

  #refuseRepeat(option: Option): void {
    const key = option.attributeName();
    const collects = Array.isArray(this.getOptionValue(key));
    // Beside `--config`, `--node` says which member this machine is.
    const isOwnName = key === 'node' && this.options.some(({ long }) => long === '--config');
    if (LAST_ONE_COUNTS.includes(key) || isOwnName) return;
    if (collects || this.getOptionValueSource(key) !== 'cli') return;
    this.error(`error: option '${option.flags}' takes one value, but is given more than once`);
  }
}

/**
 * The command `holdfast` itself. To declare all commands takes longer than to answer a question, so the parser
 * declares one section after the other until it knows the command. For the main help and for an unknown word, that
 * means all of them.
 */
export class Parser extends StrictCommand {
  readonly #sections: (() => void)[] = [];

  /** `declare` adds whole commands, with all their options and subcommands. */
  addSection(declare: () => void): void {
    this.#sections.push(declare);
  }

  /** Without a name, it declares all sections. */
  declareUpTo(name?: string): this {
    while (this.#sections.length > 0 && !this.commands.some((known) => known.name() === name)) {
      this.#sections.shift()?.();
    }
    return this;
  }

  override parseOptions(argv: string[]): ParseOptionsResult {
    const parsed = super.parseOptions(argv);
    this.declareUpTo(parsed.operands[0]);
    return parsed;
  }
}
