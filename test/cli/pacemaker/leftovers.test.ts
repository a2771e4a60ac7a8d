/** Each element and attribute of the input is either used or named. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { translate } from '../../../src/cli/pacemaker/translate.ts';
import { adviceOn, imported } from './imported.ts';

const SHOP = readFileSync(join(import.meta.dirname, 'shop.xml'), 'utf8');

/** The clone `gateways` and the constraint `web-connected` are listed as a whole. */
const WHOLES =
  /<clone id="gateways".*?<\/clone>|<rsc_location id="web-connected".*?<\/rsc_location>/gs;
const INSIDE = /(?<=<configuration>).*(?=<\/configuration>)/s;

/** Adds something with a name of its own to each element at once. Returns the names that the result lacks. */
function unnamed(
  change: (tag: string, attributes: string, end: string, name: string) => string | null,
) {
  const names: string[] = [];
  const changed = SHOP.replace(WHOLES, '').replace(INSIDE, (inside) =>
    inside.replace(/<([\w-]+)([^>]*?)(\/?)>/g, (whole, tag, attributes, end) => {
      const name = `new${names.length}-of-${tag}`;
      const text = change(tag, attributes, end, name);
      if (text !== null) names.push(name);
      return text ?? whole;
    }),
  );
  const { text, notes } = translate(changed);
  expect(names.length).toBeGreaterThan(10);
  return names.filter((name) => !(text + JSON.stringify(notes)).includes(name));
}

it('an unknown attribute of any element is named', () => {
  expect(
    unnamed((tag, attributes, end, name) => `<${tag}${attributes} ${name}="1"${end}>`),
  ).toEqual([]);
});

it('an unknown child of any element is named', () => {
  const withChild = (tag: string, attributes: string, end: string, name: string) =>
    `<${tag}${attributes}><${name}/>${end && `</${tag}>`}`;
  expect(unnamed(withChild)).toEqual([]);
});

it('a new value in any set is passed on or named', () => {
  const withValue = (tag: string, attributes: string, end: string, name: string) =>
    tag === 'nvpair' ? `<nvpair name="${name}" value="1"/><${tag}${attributes}${end}>` : null;
  expect(unnamed(withValue)).toEqual([]);
});

it.each([
  ['primitive q Dummy description="the shop"', 'q', 'description'],
  ['primitive q Dummy stray', 'q', 'stray'],
  ['primitive q Dummy params a=1 stray', 'q', 'stray'],
  ['primitive q Dummy params @missing', 'q', 'missing'],
  ['primitive q Dummy params rule #uname eq alpha port=1', 'q', 'port'],
  ['primitive q Dummy op monitor interval=1 op_meta record-pending=true', 'q', 'record-pending'],
  ['primitive q Dummy op promote interval=0', 'q', 'op promote'],
  ['primitive q Dummy operations $id-ref=missing', 'q', 'id-ref'],
  ['primitive q Dummy utilization cpu=1', 'q', 'cpu'],
  ['primitive q Dummy meta migration-threshold=INFINITY', 'q', 'migration-threshold'],
  ['group g p description=all', 'g', 'description'],
  ['rsc_template t Dummy', 'configuration', 'template t'],
  ['tag t p', 'tags', 'tag t'],
  ['node gamma attributes rack=1', 'gamma', 'rack'],
  ['node far:remote', 'configuration', 'node far'],
  ['property cluster-recheck-interval=5min', 'crm_config', 'cluster-recheck-interval'],
  ['op_defaults rule date gt 2030-01-01 timeout=5', 'op_defaults', 'timeout'],
  ['location l p 5: nowhere', 'l', 'nowhere'],
  ['location l p resource-discovery=never 5: alpha', 'l', 'resource-discovery'],
  ['primitive q Dummy\norder o inf: p q symmetrical=false', 'o', 'symmetrical'],
  ['primitive q Dummy\norder o inf: p missing q', 'o', 'missing'],
])('`%s` is named', (statement, id, name) => {
  expect(adviceOn(imported('primitive p Dummy', statement), id)).toContain(name);
});
