/** The steps that the parts of the services' contract share. */
import { expect } from 'vitest';
import { prepareService, type ServiceRun } from '../../resources/support/service-run.ts';

/** A new service that has stored the word "first". */
export async function serving(type: string): Promise<ServiceRun> {
  const service = await prepareService(type);
  await expectNewData(service);
  return service;
}

export async function expectNewData(service: ServiceRun): Promise<void> {
  await start(service);
  await service.admit();
  await service.write('first');
  expect(await service.read()).toEqual(['first']);
}

export async function start({ act }: ServiceRun): Promise<void> {
  expect(await act('start')).toMatchObject({ status: 0, code: null, detail: '' });
}

export async function takeOver(service: ServiceRun): Promise<void> {
  await service.act('kill');
  service.disk.remount();
  await start(service);
}

export async function restartAfter(
  service: ServiceRun,
  script: string,
  variables = {},
): Promise<void> {
  await service.shell(script, variables);
  await service.act('stop');
  await start(service);
}
