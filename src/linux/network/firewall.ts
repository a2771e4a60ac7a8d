/** Reads the machine's firewall. It runs `nft`, because a long list must not hold up the event loop. */
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { run } from '../process/run.ts';
import { type FirewallItem, FirewallRules, objectOf, tableOf } from './firewall-rules.ts';

const TIMEOUT_MS: Millis = 5_000;
/** About 3000 rules. More would take the event loop too long to follow. */
const MOST_CHARACTERS = 1_000_000;
/** Sets of addresses can be huge. Only the sets of devices and ports are read. */
const SMALL_TYPES: readonly unknown[] = ['ifname', 'iface_index', 'inet_service'];

/** Null: `nft` is missing, this process may not read the rules, or there are too many. */
export async function readFirewall(): Promise<FirewallRules | null> {
  const items = await list(['--terse', 'list ruleset']);
  if (items === null) return null;
  const sets = items.flatMap((item) =>
    ['set', 'map'].flatMap((kind) => {
      const set = objectOf(item[kind]);
      return set && SMALL_TYPES.includes(set['type'])
        ? `list ${kind} ${tableOf(set)} ${set['name']}`
        : [];
    }),
  );
  const elements = sets.length === 0 ? [] : await list([sets.join('; ')]);
  return new FirewallRules([...items, ...(elements ?? [])]);
}

async function list(argv: readonly string[]): Promise<readonly FirewallItem[] | null> {
  try {
    const { status, stdout } = await run(['nft', '--json', ...argv], { timeoutMs: TIMEOUT_MS });
    if (status !== 0 || stdout.length > MOST_CHARACTERS) return null;
    const answers = stdout.trim().split('\n');
    return answers.flatMap((answer) => JSON.parse(answer).nftables);
  } catch (error) {
    if (error instanceof HoldfastError || error instanceof SyntaxError) return null;
    throw error;
  }
}
