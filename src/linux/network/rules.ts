/**
 * Adds, removes and finds rules of policy routing. Each change is idempotent. The rules carry Holdfast's protocol
 * number, so an equal rule of the administrator stays.
 *
 * Reference: ip-rule(8), linux/fib_rules.h.
 */
import { familyNumber } from './address.ts';
import { ask, attribute, attributes, NLM_F_CREATE, NLM_F_DUMP, uint32 } from './netlink.ts';
import { accept } from './network.ts';
import { PROTOCOLS, parseNetwork } from './route-message.ts';

const RTM_NEWRULE = 32;
const RTM_DELRULE = 33;
const RTM_GETRULE = 34;
const FRA = { destination: 1, source: 2, priority: 6, mark: 10, table: 15, protocol: 21 } as const;
const FR_ACT_TO_TBL = 1;
/** struct fib_rule_hdr. Its first bytes are the family and the two prefix lengths. */
const HEADER_BYTES = 12;
const SELECTOR_BYTES = 3;

export type Rule = {
  /** Networks of one family. The prefix length 0 matches every address. */
  readonly from: string;
  readonly to: string;
  /** The firewall mark; 0: any. */
  readonly mark: number;
  readonly table: number;
  readonly priority: number;
};

/** @throws HoldfastError NETWORK_CHANGE_REFUSED, as do the other functions */
export async function addRule(rule: Rule): Promise<void> {
  if (await hasRule(rule)) return;
  accept(await ask({ type: RTM_NEWRULE, flags: NLM_F_CREATE, body: encode(rule) }), rule);
}

export async function deleteRule(rule: Rule): Promise<void> {
  // The kernel takes a missing selector for a wildcard, so it may remove a narrower rule first. A repair restores that.
  while (await hasRule(rule)) {
    const answer = await ask({ type: RTM_DELRULE, flags: 0, body: encode(rule) });
    if (answer.refusal === 'ENOENT') return;
    accept(answer, rule);
  }
}

export async function hasRule(rule: Rule): Promise<boolean> {
  const body = Buffer.alloc(HEADER_BYTES);
  body.writeUInt8(familyNumber(parseNetwork(rule.from)), 0);
  const { messages } = accept(await ask({ type: RTM_GETRULE, flags: NLM_F_DUMP, body }), rule);
  return messages.map(identityOf).includes(identityOf(encode(rule)));
}

/** Leaves out the attributes that the kernel adds. */
function identityOf(message: Buffer): string {
  const found = attributes(message, HEADER_BYTES);
  const values = Object.values(FRA).map((type) => found.get(type)?.toString('hex'));
  return [message.toString('hex', 0, SELECTOR_BYTES), ...values].join();
}

function encode({ from, to, mark, table, priority }: Rule): Buffer {
  const [source, destination] = [parseNetwork(from), parseNetwork(to)];
  const header = Buffer.alloc(HEADER_BYTES);
  header.set([familyNumber(source), destination.prefix, source.prefix]);
  header.writeUInt8(FR_ACT_TO_TBL, 7);
  return Buffer.concat([
    header,
    ...(source.prefix === 0 ? [] : [attribute(FRA.source, source.bytes)]),
    ...(destination.prefix === 0 ? [] : [attribute(FRA.destination, destination.bytes)]),
    ...(mark === 0 ? [] : [attribute(FRA.mark, uint32(mark))]),
    attribute(FRA.table, uint32(table)),
    attribute(FRA.priority, uint32(priority)),
    attribute(FRA.protocol, Buffer.of(PROTOCOLS.resource)),
  ]);
}
