/** The scenarios in which the Ansible role installs a guide. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../result-of.ts';

it.for(['ansible-disk', 'ansible-mirror', 'ansible-cloud'])(
  '%s ends with a served database',
  LIMIT,
  async (scenario, { signal }) => {
    expect(await resultOf(scenario, signal)).toMatchObject({ ok: true });
  },
);
