/** Holdfast must read the volumes of the image that containerd runs, and an index has one image for each platform. */
import { expect, it } from 'vitest';
import { byFit } from '../../../src/resources/programs/container/inspection.ts';

function entryFor(digest: string) {
  const [os = '', architecture, variant] = digest.split('/');
  return architecture === undefined
    ? { digest }
    : { digest, platform: { os, architecture, variant } };
}

it.each([
  ['amd64', ['windows/amd64', 'linux/arm64', 'linux/amd64'], 'linux/amd64'],
  ['amd64', ['linux/amd64/v3', 'linux/amd64'], 'linux/amd64'],
  ['amd64', ['no platform', 'linux/amd64'], 'linux/amd64'],
  ['amd64', ['linux/arm64', 'no platform'], 'no platform'],
  ['arm64', ['linux/amd64', 'linux/arm64/v9', 'linux/arm64/v8'], 'linux/arm64/v8'],
  ['arm64', ['unknown/unknown', 'linux/amd64'], 'linux/amd64'],
])('on %s, the index %j stands for %s', (architecture, index, expected) => {
  expect(byFit(index.map(entryFor), architecture)[0]?.digest).toBe(expected);
});
