import { it } from 'vitest';
import { checkDemo } from './check-demo.ts';

it('the kernel demo shows a power loss, a freeze and a switchover, and loses nothing', () => {
  checkDemo('kernel');
});
