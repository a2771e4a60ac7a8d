/**
 * Whether the access rules of nginx deny each client of another machine. Pure. An answer with status 403 cannot tell
 * that, because an allow list may just lack the address that asks.
 *
 * Reference: nginx's manual, "Module ngx_http_access_module".
 */
import { isLoopbackOnly } from '../loopback.ts';
import { directivesIn } from './places.ts';

type Block = { readonly name: string; readonly rules: string[][] };

/**
 * @param dump what `nginx -T` prints
 * @param isOneServer the included files are the body of the only server
 */
export function lockout(dump: string, ips: readonly string[], isOneServer: boolean): string | null {
  const top: Block = { name: '', rules: [] };
  const open = [top];
  const all = [top];
  for (const { words, end } of directivesIn(dump)) {
    const [name = '', value = ''] = words;
    const block = open.at(-1) ?? top;
    const admits = name === 'allow' && value !== 'unix:' && !isLoopbackOnly(value, ips);
    // These can admit a client despite `deny all`.
    if (admits || name === 'set_real_ip_from' || (name === 'satisfy' && value === 'any'))
      return null;
    if (end === '}') open.pop();
    else if (end === '{') {
      const inner = { name, rules: [] };
      for (const list of [open, all]) list.push(inner);
    } else if (name === 'allow' || name === 'deny') block.rules.push(words);
  }
  const deniesAll = ({ rules }: Block) => rules.some((rule) => rule.join(' ') === 'deny all');
  // A block with rules of its own inherits none.
  if (all.some((block) => block.rules.length > 0 && !deniesAll(block))) return null;
  const servers = all.filter(({ name }) => name === 'server');
  const isClosed =
    (isOneServer && deniesAll(top)) ||
    all.some((block) => block.name === 'http' && deniesAll(block)) ||
    (servers.length > 0 && servers.every(deniesAll));
  return isClosed ? '"deny all" admits no other machine; add "allow", and reload it' : null;
}
