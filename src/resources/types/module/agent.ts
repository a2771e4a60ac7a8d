/**
 * Loads an operator's agent from a JavaScript module: `NAME.js`, `.mjs` or `.ts` in the agents directory. The module
 * exports `createAgent(tools)`, which returns a `ResourceAgent`.
 *
 * It runs inside the daemon. So it must belong to root, and its actions must obey their signal.
 */

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import type { Clock } from '../../../lib/clock.ts';
import { isComposite } from '../../../lib/equal.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { readFile } from '../../../linux/files.ts';
import { variablesIn } from '../../../linux/process/variables.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { adopt } from '../../adopt.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import type { Changed } from '../../base-agent.ts';
import { outcomeOf, stillRuns } from '../../outcome.ts';
import { checkParameters, parametersOf } from '../../parameters.ts';
import { refuseForeignOwners } from '../ocf/program.ts';
import { moduleSchema } from './manifest.ts';

/** What a module is given. */
export type ModuleTools = {
  readonly clock: Clock;
  readonly log: (line: string) => void;
};

export type ModuleOptions = ModuleTools & { readonly agentsDirectory: string };

type Verb = Exclude<(typeof VERBS)[number], 'watch' | 'teardown'>;

const VERBS = [
  'preflight',
  'prepare',
  'start',
  'stop',
  'kill',
  'suspend',
  'resume',
  'monitor',
  'watch',
  'teardown',
] as const;
const ENDINGS = ['.js', '.mjs', '.ts'] as const;

export class ModuleAgent implements ResourceAgent {
  readonly #options: ModuleOptions;
  readonly #loaded = new Map<string, ResourceAgent>();
  /** The groups in which an earlier daemon has started a module. */
  readonly #adopted = new Set<string>();

  constructor(options: ModuleOptions) {
    this.#options = options;
  }

  readonly preflight = this.#forward('preflight');
  readonly prepare = this.#forward('prepare');
  readonly start = this.#forward('start');
  readonly stop = this.#ending('stop');
  readonly kill = this.#ending('kill');
  readonly suspend = this.#forward('suspend');
  readonly resume = this.#forward('resume');
  readonly monitor = this.#forward('monitor');

  flush(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return outcomeOf(async () =>
      this.#loaded.get(nameOf(definition))?.flush?.(ownView(definition), context),
    );
  }

  note(definition: ResourceDefinition, context: Omit<ActionContext, 'signal'>): unknown {
    return this.#loaded.get(nameOf(definition))?.note?.(ownView(definition), context);
  }

  adopt(definition: ResourceDefinition, context: ActionContext, note: unknown): Promise<Outcome> {
    this.#adopted.add(context.group);
    return outcomeOf(async () =>
      adopt(await this.#agent(nameOf(definition)), ownView(definition), context, note),
    );
  }

  watch(definition: ResourceDefinition, context: ActionContext, changed: Changed): void {
    this.#loaded.get(nameOf(definition))?.watch(ownView(definition), context, changed);
  }

  /** Empty until the module is loaded. The module cannot have started anything before that. */
  teardown(
    definition: ResourceDefinition,
    context: Omit<ActionContext, 'signal'>,
  ): readonly Teardown[] {
    if (!checkParameters(definition, moduleSchema).success) return [];
    return this.#loaded.get(nameOf(definition))?.teardown(ownView(definition), context) ?? [];
  }

  #forward(verb: Verb): ResourceAgent[Verb] {
    return (definition, context) =>
      outcomeOf(async () => {
        const agent = await this.#agent(nameOf(definition));
        return await agent[verb](ownView(definition), context);
      });
  }

  #ending(verb: 'stop' | 'kill'): ResourceAgent[Verb] {
    return async (definition, context) => {
      const outcome = await this.#forward(verb)(definition, context);
      // A module that cannot be loaded has started nothing. A failed kill would block the group.
      if (
        !this.#loaded.has(String(definition.parameters['module'])) &&
        !this.#adopted.has(context.group)
      )
        return OK;
      if (outcome.status !== 0) return outcome;
      return stillRuns(await this.monitor(definition, context)) ?? outcome;
    };
  }

  async #agent(name: string): Promise<ResourceAgent> {
    const known = this.#loaded.get(name);
    if (known !== undefined) return known;
    const { agentsDirectory, clock, log } = this.#options;
    const places = ENDINGS.map((ending) => join(agentsDirectory, `${name}${ending}`));
    // `import` reads on the event loop. So a thread reads the file first, and leaves it in memory.
    const texts = await Promise.all(places.map((place) => readFile(place).catch(() => null)));
    const path = places.find((_, index) => texts[index] !== null);
    if (path === undefined) throw new HoldfastError('MODULE_AGENT_INVALID', { places });
    await refuseForeignOwners(path);
    const found: unknown = await import(pathToFileURL(path).href).catch((cause: unknown) => {
      throw new HoldfastError('MODULE_AGENT_INVALID', { path, reason: String(cause) }, { cause });
    });
    const create = isComposite(found) && found['createAgent'];
    const agent: unknown = typeof create === 'function' ? create({ clock, log }) : null;
    const missing = VERBS.filter(
      (verb) => !isComposite(agent) || typeof agent[verb] !== 'function',
    );
    if (missing.length > 0) {
      const reason =
        typeof create === 'function' ? `lacks ${missing.join(', ')}` : 'no createAgent';
      throw new HoldfastError('MODULE_AGENT_INVALID', { path, reason });
    }
    this.#loaded.set(name, agent as ResourceAgent);
    return agent as ResourceAgent;
  }
}

function nameOf(definition: ResourceDefinition): string {
  return parametersOf(definition, moduleSchema).module;
}

/** The module sees its own parameters, and not how the cluster wraps them. */
function ownView(definition: ResourceDefinition): ResourceDefinition {
  const { parameters } = parametersOf(definition, moduleSchema);
  return { ...definition, parameters: variablesIn(parameters) };
}
