/** An operator pastes the identity of a running group's disk from other tools. */
import { beforeAll, expect, it } from 'vitest';
import { Stage } from './stage.ts';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open();
  return () => stage.close();
});

it('another spelling changes nothing, and a device name is refused', async () => {
  const disk = await stage.lab.diskParameters(0);
  const usual = String(disk['identity']);
  const digits = usual.slice('naa.'.length);
  const apply = (identity: string) => {
    const resources = [
      { type: 'disk', ...disk, identity },
      { type: 'filesystem', directory: '/srv/web' },
    ];
    return stage.apply([{ name: 'web', resources }]);
  };
  expect(await apply(`3${digits}`)).toMatchObject({ status: 0 });
  const { epoch } = await stage.served('web');
  const shown = await stage.ok(1, 'holdfast show web');
  expect(shown).toContain(usual);
  for (const identity of [usual.toUpperCase(), `/dev/disk/by-id/wwn-0x${digits}`])
    expect(await apply(identity), identity).toMatchObject({ status: 0 });
  expect((await apply('sdb')).output).toMatch(/never\s+a\s+device\s+name/);
  expect(await stage.ok(1, 'holdfast show web')).toBe(shown);
  expect(await stage.group('web')).toMatchObject({ phase: 'serving', epoch });
});
