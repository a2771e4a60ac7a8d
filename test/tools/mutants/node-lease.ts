/** The rules of the one lease of a node. Reference: src/README.md, "Ownership and lease". */
import type { Mutant } from './mutant.ts';

const lease = 'src/lease/node-lease.ts';
const holder = 'src/daemon/owner/lease-holder.ts';
const guardian = 'src/lease/guardian/guardian.ts';
const ofLease = 'test/lease/node-lease.test.ts';
const ofGuardian = 'test/lease/guardian/guardian.test.ts';

export const NODE_LEASE: readonly Mutant[] = [
  {
    name: 'refusals-ignored',
    file: holder,
    find: 'new Map(reply.refused.map(',
    replace: 'new Map(reply.refused.slice(0, 0).map(',
    breaks: 'P4: a grant covers no epoch that the leader has refused.',
    caughtBy: { file: 'test/daemon/one-of-two.test.ts', test: 'loses one group' },
  },
  {
    name: 'grant-covers-a-later-epoch',
    file: lease,
    find: 'request.subjects.map(([, epoch]) => epoch)',
    replace: 'this.names.keys()',
    breaks: 'P4: an epoch becomes visible only after a grant that has named it.',
    caughtBy: { file: ofLease, test: 'began after its request' },
  },
  {
    name: 'grants-in-any-order',
    file: lease,
    find: 'dropThrough(this.requests, requestId);',
    replace: 'this.requests.delete(requestId);',
    breaks: 'Grants count in the order of their requests.',
    caughtBy: { file: ofLease, test: 'has overtaken' },
  },
  {
    name: 'extension-for-an-earlier-request',
    file: lease,
    find: 'this.askAnew(now);\n        this.settleIfUnwanted();',
    replace: 'this.settleIfUnwanted();',
    breaks: 'P4: only a request from after the extension may use the long deadline.',
    caughtBy: { file: ofLease, test: 'no grant of an earlier request' },
  },
  {
    name: 'long-deadline-repeated-after-the-short',
    file: lease,
    find: 'this.renew(lastId, last);',
    replace: 'this.renew(lastId, { ...last, ...this.held });',
    breaks: 'P4: the guardian keeps the short deadline that ends an extension.',
    caughtBy: { file: ofLease, test: 'does not come back' },
  },
  {
    name: 'extension-ends-without-a-group',
    file: holder,
    find: 'areGroupsSettled && areMountsSettled',
    replace: 'areGroupsSettled || areMountsSettled',
    breaks: 'P4: a node ends its extension only when none of its epochs has the long deadline.',
    caughtBy: { file: 'test/daemon/owner/lease-holder.test.ts', test: 'an extension stands' },
  },
  {
    name: 'renewal-opens-every-address',
    file: guardian,
    find: 'subjects.flatMap((subject) => this.#held(...subject)?.addresses ?? [])',
    replace: 'this.groups.flatMap((register) => register.addresses)',
    breaks: 'P4: the gate moves only for the addresses of the epochs that a grant covers.',
    caughtBy: { file: ofGuardian, test: 'that it leaves out' },
  },
  {
    name: 'renewal-before-the-lists',
    file: guardian,
    find: '!subjects.every(isKnown)',
    replace: '!subjects.some(isKnown)',
    breaks: 'A new guardian closes no address whose list is still in the pipe.',
    caughtBy: { file: ofGuardian, test: 'has not arrived' },
  },
  {
    name: 'closed-connections-say-nothing',
    file: 'src/detector/detector.ts',
    find: "this.effects.push({ kind: 'alone', ...(reconnectedMs < Infinity && { reconnectedMs }) });",
    replace: '',
    breaks: 'A node voids its lease with its last connection, even before the deadline.',
    caughtBy: {
      file: 'test/detector/detector.test.ts',
      test: 'with the last connection the leases go',
    },
  },
  {
    name: 'a-pause-hides-the-next',
    file: 'src/detector/detector.ts',
    find: 'wasAlone && gainMs > limitMs',
    replace: 'wasAlone && gainMs > Infinity',
    breaks: 'P4: a lone server finds a pause that is as long as the last one of its peer.',
    caughtBy: { file: 'test/detector/detector.test.ts', test: 'as the last one of its peer' },
  },
];
