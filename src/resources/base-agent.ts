/**
 * What the built-in agents share. Before each action, BaseAgent reads the parameters with the schema of the type.
 * It turns a HoldfastError into an outcome. An agent writes only the actions in which it has something to do.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import type { Teardown } from '../linux/teardown.ts';
import { monitorAndStart } from './adopt.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from './agent.ts';
import { outcomeOf } from './outcome.ts';
import { checkParameters, type ParameterSchema, parametersOf } from './parameters.ts';

/** One call of an agent: the resource with its checked parameters, and the context of the call. */
export type Action<S extends ParameterSchema = ParameterSchema> = ActionContext &
  Omit<ResourceDefinition, 'parameters'> & { readonly parameters: S['_output'] };

export type Changed = (outcome: Outcome) => void;

export abstract class BaseAgent<S extends ParameterSchema> implements ResourceAgent {
  protected abstract readonly schema: S;

  readonly preflight = this.verb((action) => this.onPreflight(action));
  readonly prepare = this.verb((action) => this.onPrepare?.(action));
  readonly start = this.verb((action) => this.onStart(action));
  readonly stop = this.#ending((action) => this.onStop(action));
  readonly kill = this.#ending((action) => this.onKill?.(action) ?? this.onStop(action));
  readonly suspend = this.verb((action) => this.onSuspend?.(action));
  readonly resume = this.verb((action) => this.onResume?.(action));
  readonly repair = this.verb((action) => this.onRepair?.(action) ?? this.onStart(action));
  readonly monitor = this.verb((action) => this.onMonitor(action));

  note(definition: ResourceDefinition, context: Omit<ActionContext, 'signal'>): unknown {
    return this.onNote?.(this.action(definition, context));
  }

  adopt(definition: ResourceDefinition, context: ActionContext, note: unknown): Promise<Outcome> {
    return this.verb(
      (action) => this.onAdopt?.(action, note) ?? monitorAndStart(this, definition, context),
    )(definition, context);
  }

  watch(definition: ResourceDefinition, context: ActionContext, changed: Changed): void {
    this.onWatch?.(this.action(definition, context), changed);
  }

  teardown(
    definition: ResourceDefinition,
    context: Omit<ActionContext, 'signal'>,
  ): readonly Teardown[] {
    if (!this.#canStart(definition)) return [];
    return this.onTeardown(this.action(definition, context));
  }

  protected abstract onPreflight(action: Action<S>): Promise<Outcome>;
  protected abstract onStart(action: Action<S>): Promise<Outcome>;
  protected abstract onStop(action: Action<S>): Promise<Outcome>;
  protected abstract onMonitor(action: Action<S>): Promise<Outcome>;
  protected abstract onTeardown(action: Omit<Action<S>, 'signal'>): readonly Teardown[];
  protected onPrepare?(action: Action<S>): Promise<Outcome>;
  protected onKill?(action: Action<S>): Promise<Outcome>;
  protected onSuspend?(action: Action<S>): Promise<Outcome>;
  protected onResume?(action: Action<S>): Promise<Outcome>;
  protected onNote?(action: Omit<Action<S>, 'signal'>): unknown;
  protected onAdopt?(action: Action<S>, note: unknown): Promise<Outcome>;
  protected onRepair?(action: Action<S>): Promise<Outcome>;
  protected onWatch?(action: Action<S>, changed: Changed): void;

  protected verb(act: (action: Action<S>) => Promise<Outcome> | undefined): ResourceAgent['start'] {
    return (definition, context) => outcomeOf(async () => act(this.action(definition, context)));
  }

  #ending(act: (action: Action<S>) => Promise<Outcome>): ResourceAgent['stop'] {
    const verb = this.verb(act);
    return async (definition, context) =>
      this.#canStart(definition) ? await verb(definition, context) : OK;
  }

  /** A resource with refused parameters never started. It must not keep the rest of its group from stopping. */
  #canStart(definition: ResourceDefinition): boolean {
    return checkParameters(definition, this.schema).success;
  }

  protected action<Context>(definition: ResourceDefinition, context: Context) {
    return { ...context, ...definition, parameters: parametersOf(definition, this.schema) };
  }
}

/** Names a resource on this node. No name contains a slash. */
export function keyOf({ group, name }: Pick<Action, 'group' | 'name'>): string {
  return `${group}/${name}`;
}
