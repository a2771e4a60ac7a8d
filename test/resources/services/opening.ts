/** The steps that the tests of servers without a login share. */
import { expect } from 'vitest';
import { start, takeOver } from '../../tools/contract/service-steps.ts';
import { prepareService, type ServiceRun } from '../support/service-run.ts';

export const CODE = 'SERVICE_WITHOUT_LOGIN';
export const LOCAL = 'bind 127.0.0.1 -::1';

/** Semicolons separate the lines of its settings. */
async function broughtRedis(lines: string, program?: string): Promise<ServiceRun> {
  const service = await prepareService('redis', program ? { parameters: { program } } : {});
  await service.shell(
    'mkdir $data; echo "$text" > $data/redis.conf; touch $data/users.acl; chown -R redis: $data',
    { text: lines.replaceAll('; ', '\n').replace('users.acl', `${service.data}/$&`) },
  );
  return service;
}

export async function expectConsent(lines: string, program?: string): Promise<void> {
  const service = await broughtRedis(lines, program);
  await service.expectRefusal(CODE, service.ip);
  await service.shell('echo "bind $ip" >> $data/redis.conf');
  expect(await service.act('start')).toMatchObject({ status: expect.toBeOneOf([0, 190]) });
  expect(await service.act('monitor')).not.toMatchObject({ code: CODE });
}

/** `code` is that of the monitor. */
export async function expectAdopted(
  lines: string,
  program?: string,
  code: string | null = null,
): Promise<void> {
  const service = await broughtRedis(lines, program);
  await start(service);
  expect(await service.act('monitor')).toMatchObject({ code });
}

/** It keeps serving, also on the next node, and the monitor says that it is open. */
export async function expectServingOpenly(service: ServiceRun): Promise<void> {
  const alert = { status: 190, code: CODE, isRestartUnsafe: false };
  expect(await service.complaint()).toMatchObject(alert);
  await takeOver(service);
  expect(await service.read()).toEqual(['first']);
  expect(await service.complaint()).toMatchObject(alert);
}
