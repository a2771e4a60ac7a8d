/** Reads `shop.yaml` from the README, so that the demo runs the file that the front page shows. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Resource } from '../lab/workloads/workload.ts';

export type Shop = {
  readonly group: { readonly name: string; readonly resources: readonly Resource[] };
  /** The floating IP, without its prefix length. */
  readonly address: string;
  readonly mountPoint: string;
};

export const README = new URL('../../../README.md', import.meta.url);

/** @param disk replaces the parameters of the `disk` resource, which name a LUN of the reader's own storage */
export function readShop(disk: object): Shop {
  const [text = ''] = /(?<=^```yaml\n).*?(?=^```$)/ms.exec(readFileSync(README, 'utf8')) ?? [];
  const written: Shop['group'] = assertDefined(parse(text)?.groups?.[0], "the README's group");
  const parameter = (type: string, key: string): string => {
    const resource = written.resources.find((candidate) => candidate['type'] === type);
    return String(assertDefined(resource?.[key], `the ${key} of the README's ${type}`));
  };
  const resources = written.resources.map((resource) =>
    resource['type'] === 'disk' ? { ...resource, ...disk } : resource,
  );
  return {
    group: { ...written, resources },
    address: parameter('floating-ip', 'address').replace(/\/\d+$/, ''),
    mountPoint: parameter('filesystem', 'directory'),
  };
}
