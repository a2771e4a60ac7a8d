import { it } from 'vitest';
import { checkDemo } from './check-demo.ts';

it('the native demo shows a power loss, a freeze and a switchover, and loses nothing', () => {
  checkDemo('native');
});
