/**
 * Lets programs bind to an address that this machine does not have yet. The kernel neither answers for such an address,
 * nor accepts its packets. The option gives no user a new right, because any socket may ask for IP_FREEBIND.
 *
 * It holds for the whole network namespace, so the last user sets it back. After a crash of this process, it stays on.
 *
 * Reference: ip-sysctl.rst, "ip_nonlocal_bind".
 */
import { writeFileSync } from 'node:fs';
import { textOf } from '../kernel-files.ts';

const OPTIONS = ['ipv4', 'ipv6'].map((family) => `/proc/sys/net/${family}/ip_nonlocal_bind`);

let users = 0;
/** The options that were off before the first user. */
const turnedOn = new Set<string>();

/** Null: this process may not set the option, as in a container. */
export function allowNonlocalBind(): Disposable | null {
  users += 1;
  const release = () => {
    users -= 1;
    if (users > 0) return;
    for (const path of turnedOn) if (write(path, '0')) turnedOn.delete(path);
  };
  // A machine without IPv6 lacks the second option.
  for (const path of OPTIONS.filter((option) => textOf(option) === '0')) {
    if (!write(path, '1')) {
      release();
      return null;
    }
    turnedOn.add(path);
  }
  return { [Symbol.dispose]: release };
}

function write(path: string, value: string): boolean {
  try {
    writeFileSync(path, value);
    return true;
  } catch {
    return false;
  }
}
