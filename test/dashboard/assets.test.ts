/** The files that the dashboard serves. If the page imports one that is not among them, it stays blank. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { assetAt } from '../../src/dashboard/assets.ts';

describe('the files', () => {
  it('of the page are given out without their types', () => {
    expect(assetAt('/')?.type).toContain('text/html');
    const main = assetAt('/dashboard/page/main.ts');
    expect(main?.type).toContain('text/javascript');
    expect(main?.body).not.toContain('import type');
    expect(() => new Function(main?.body.replace(/^import .*$/gm, '') ?? '')).not.toThrow();
  });

  it('that it imports are all there', () => {
    const seen = new Set<string>();
    const follow = (path: string): void => {
      if (seen.has(path)) return;
      seen.add(path);
      const asset = assetAt(path);
      expect(asset, path).not.toBeNull();
      for (const [, target = ''] of asset?.body.matchAll(/from '(\.[^']+)'/g) ?? []) {
        follow(new URL(target, `http://x${path}`).pathname);
      }
    };
    follow('/dashboard/page/main.ts');
    expect(seen.size).toBeGreaterThan(10);
  });

  it.each([
    '/dashboard/server.ts',
    '/dashboard/page/../server.ts',
    '/dashboard/page/%2e%2e/server.ts',
    '/operator/server/server.ts',
    '/main.ts',
    '/../package.json',
    '/dashboard/page/tsconfig.json',
    '/dashboard/page/missing.ts',
  ])('%s is nobody’s business', (path) => {
    expect(assetAt(path)).toBeNull();
  });

  it('name nothing from elsewhere', () => {
    for (const name of ['index.html', 'style.css', 'wiring.css']) {
      const file = new URL(`../../src/dashboard/page/${name}`, import.meta.url);
      expect(readFileSync(file, 'utf8')).not.toMatch(/https?:\/\/|url\(/);
    }
  });
});
