/** On ext4, nginx has a mount of its own inside the group's file system. It must not get in the way of a failover. */

import { beforeAll, expect, it } from 'vitest';
import { CURL } from '../../contract/services/fixture.ts';
import { enableUploads } from '../../contract/services/nginx-uploads.ts';
import { NGINX } from '../../sandbox/needs.ts';
import { until } from '../../until.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

const CLIENT = `${CURL} --retry 20 --retry-all-errors --max-time 5 -u client:secret`;
const UPLOADS = `http://${floatingAddress(0)}/uploads`;
const WITH_INCOMING = '/srv/web\n/srv/web/data/incoming';

let stage: Stage;

const mountsOn = async (id: number) =>
  await stage.ok(id, 'findmnt -rno TARGET | grep ^/srv/web || true');

const eligible = (id: number) =>
  stage.waitForGroup('web', `finds node${id} eligible`, ({ preflight }) =>
    preflight.some((report) => report.node === `node${id}` && report.eligible),
  );

/** Node `id` has its mount, takes an upload, and still has the earlier one. */
async function expectUploads(id: number, earlier: string, next: string): Promise<void> {
  await stage.served('web', id);
  expect(await mountsOn(id)).toBe(WITH_INCOMING);
  await stage.client(`${CLIENT} -X PUT -d ${next} ${UPLOADS}/${next}`);
  expect(await stage.client(`${CLIENT} ${UPLOADS}/${earlier}`)).toBe(earlier);
}

beforeAll(async () => {
  stage = await Stage.open({ needs: NGINX });
  return () => stage.close();
});

beforeAll(async () => {
  const { status, output } = await stage.apply([
    await stage.serviceGroup('web', 0, { type: 'nginx' }),
  ]);
  expect(status, output).toBe(0);
  await stage.ok(1, enableUploads('/srv/web/data', '/run/holdfast.web/nginx', 'client:secret'));
  await expectUploads(1, 'first', 'first');
});

it('a move after a restart of the daemon leaves no mount', async () => {
  await stage.restartDaemon(1);
  await eligible(2);
  await stage.ok(1, 'holdfast move web node2');
  await expectUploads(2, 'first', 'second');
  expect(await mountsOn(1)).toBe('');
});

it('an owner that was frozen drops its mounts, and can take the group again', async () => {
  await eligible(1);
  stage.lab.guest(2).freeze();
  await expectUploads(1, 'second', 'third');
  stage.lab.guest(2).thaw();
  await until(async () => (await mountsOn(2)) === '', { what: 'node2 has dropped its mounts' });
  await eligible(2);
  await stage.ok(1, 'holdfast move web node2');
  await expectUploads(2, 'third', 'fourth');
});
