/** The import names the times of operations that the file does not carry. */
import { expect, it } from 'vitest';
import { translate } from '../../../src/cli/pacemaker/translate.ts';

const TIMES = 'op start timeout=90s interval=0 op monitor interval=10s timeout=20s';
const ALL = 'op start timeout, op monitor interval, op monitor timeout';

it.each([
  [`IPaddr2 params ip=192.0.2.1 ${TIMES}`, ALL],
  [`Filesystem params device=/dev/sdb directory=/srv/a fstype=ext4 ${TIMES}`, ALL],
  ['IPaddr2 params ip=192.0.2.1\nop_defaults timeout=45', 'op start timeout, op stop timeout'],
  [`Dummy ${TIMES} op reload timeout=5s`, 'op reload timeout'],
  [`Dummy ${TIMES} op monitor interval=5min`, 'op monitor interval'],
  [`Dummy ${TIMES}\nop_defaults timeout=45`, null],
  ['IPaddr2 params ip=192.0.2.1', null],
])('primitive p %s leaves out: %s', (primitive, names) => {
  const { notes } = translate(`node a\nnode b\nnode c\nprimitive p ${primitive}`, 'eth0');
  const advice = `These attributes are not carried over: ${names}.`;
  expect(notes).toEqual(names === null ? [] : [{ id: 'p', advice }]);
});

it('names the parameters of a fence device and the check level that it leaves out', () => {
  const crm = [
    'node a\nnode b\nnode c',
    'primitive p IPaddr2 params ip=192.0.2.1 op monitor OCF_CHECK_LEVEL=10',
    'primitive pdu stonith:fence_apc params ip=192.0.2.9 action=reboot pcmk_delay_max=5 pcmk_host_list="a b c"',
  ];
  expect(translate(crm.join('\n'), 'eth0').notes).toEqual([
    { id: 'p', advice: 'A floating-ip does not take OCF_CHECK_LEVEL.' },
    { id: 'pdu', advice: 'A power-fence does not take action, pcmk_delay_max.' },
  ]);
});

it.each([
  ['azure-lb params port=61000', /lost its lease/],
  ['gcp-ilb params port=60000', /lost its lease/],
  ['aws-vpc-move-ip params ip=192.0.2.1', /No lease would guard/],
  ['gcp-vpc-move-vip params alias_ip=192.0.2.1', /No lease would guard/],
])('does not take over %s, which no lease guards', (primitive, advice) => {
  const crm = `node a\nnode b\nnode c\nprimitive ip IPaddr2 params ip=192.0.2.9\nprimitive p ${primitive}`;
  expect(translate(crm, 'eth0').listed).toMatchObject([
    { id: 'p', advice: expect.stringMatching(advice) },
  ]);
});
