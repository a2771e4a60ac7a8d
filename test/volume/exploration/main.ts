/** `npm run explore:volume`. The exit status is 0 if the real code does no harm and each missing rule does. */
import { parseArgs } from 'node:util';
import { explore } from './explorer.ts';
import { protocolWithout, RULES } from './rules.ts';
import { SCOPES, type Scope } from './scopes.ts';

const { values } = parseArgs({
  options: {
    long: { type: 'boolean' },
    scope: { type: 'string' },
    rule: { type: 'string' },
    states: { type: 'string', default: '3000000' },
  },
});
const isAll = values.scope === undefined && values.rule === undefined;
const scopes = Object.entries<Scope>(SCOPES).filter(([name, { isLong }]) =>
  isAll ? values.long || !isLong : name === values.scope,
);
const rules = RULES.filter(
  ({ name }) => isAll || (values.rule !== undefined && name.includes(values.rule)),
);
if (scopes.length + rules.length === 0) {
  console.error('No scope or rule has this name. See scopes.ts and rules.ts.');
  process.exitCode = 2;
}

function print(isExpected: boolean, text: string, scenario: readonly string[]): void {
  console.log(`${isExpected ? 'ok    ' : 'FAILED'} ${text}`);
  if (!isExpected || !isAll) for (const line of scenario) console.log(`         ${line}`);
  if (!isExpected) process.exitCode = 1;
}

for (const [name, scope] of scopes) {
  const { worlds, isComplete, harm, story } = explore(
    await protocolWithout(null),
    scope,
    Number(values.states),
  );
  print(
    isComplete,
    `${name}: ${worlds} states, ${harm ?? (isComplete ? 'no harm' : 'not finished')}`,
    story,
  );
}
for (const rule of rules) {
  const { worlds, harm, story } = explore(
    await protocolWithout(rule),
    SCOPES[rule.scope],
    Number(values.states),
    rule.harm,
  );
  print(
    harm === rule.harm,
    `without "${rule.name}": ${harm ?? 'no harm'} after ${worlds} states`,
    story,
  );
}
