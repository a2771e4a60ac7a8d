/**
 * A rule of policy routing that moves with its group. It sends some packets to a table, which `route` resources fill.
 * It is invisible outside, so a soft expiry leaves it in place.
 *
 * Reference: ip-rule(8).
 */

import { addRule, deleteRule, hasRule, type Rule } from '../../../linux/network/rules.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent } from '../../base-agent.ts';
import { failed, notRunning } from '../../outcome.ts';
import { routingRuleSchema } from './manifest.ts';

type RuleAction = Action<typeof routingRuleSchema>;

/** Before the main table, which has 32766. */
const DEFAULT_PRIORITY = 21_200;

export class RoutingRuleAgent extends BaseAgent<typeof routingRuleSchema> {
  protected readonly schema = routingRuleSchema;

  protected async onPreflight(action: RuleAction): Promise<Outcome> {
    const rule = ruleOf(action);
    return (await hasRule(rule))
      ? failed('RESOURCE_HELD', `the rule for table ${rule.table} is still here`)
      : OK;
  }

  protected async onStart(action: RuleAction): Promise<Outcome> {
    await addRule(ruleOf(action));
    return OK;
  }

  protected async onStop(action: RuleAction): Promise<Outcome> {
    await deleteRule(ruleOf(action));
    return OK;
  }

  protected async onMonitor(action: RuleAction): Promise<Outcome> {
    const rule = ruleOf(action);
    return (await hasRule(rule)) ? OK : notRunning(`the rule for table ${rule.table} is gone`);
  }

  protected onTeardown(action: RuleAction): readonly Teardown[] {
    return [{ kind: 'delete-rule', ...ruleOf(action) }];
  }
}

function ruleOf({ parameters }: RuleAction): Rule {
  const all = (parameters.from ?? parameters.to)?.includes(':') ? '::/0' : '0.0.0.0/0';
  const { from = all, to = all, mark = 0, table, priority = DEFAULT_PRIORITY } = parameters;
  return { from, to, mark, table, priority };
}
