import { expect, it } from 'vitest';
import { checkConfig } from '../../src/config/load.ts';
import { VALID } from './fixture.ts';

const MOUNTED = VALID.slice(0, VALID.indexOf('      - name: app'));
const withOptional = (keys: string) =>
  `${MOUNTED}      - { name: extra, critical: false, ${keys} }\n`;

function refusalsOf(text: string, newRules: 'error' | 'warning' = 'error') {
  const { faults } = checkConfig('holdfast.yaml', text, {}, newRules);
  return faults
    .filter(({ detail }) => detail.includes('never run twice'))
    .map(({ severity }) => severity);
}

it.each([
  'type: postgresql, directory: /srv/ledger/db',
  'type: disk, identity: naa.6001405000000002',
  'type: ocf, agent: "heartbeat:IPaddr2"',
  'type: ocf, agent: "heartbeat:LVM-activate"',
])('`%s` cannot be optional', (keys) => {
  expect(refusalsOf(withOptional(keys))).toEqual(['error']);
});

it.each([
  'type: application, command: [exporter]',
  'type: ocf, agent: "heartbeat:MailTo"',
  'type: floating-ip, address: 192.0.2.11/24',
])('`%s` can', (keys) => {
  expect(checkConfig('holdfast.yaml', withOptional(keys)).config).not.toBeNull();
});

it('a node that has run an older release with such a file still starts', () => {
  const text = withOptional('type: ocf, agent: "heartbeat:IPaddr2"');
  expect(refusalsOf(text, 'warning')).toEqual(['warning']);
});
