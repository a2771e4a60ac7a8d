/**
 * Lets programs bind to an address that this machine does not have yet. The kernel neither answers for such an address,
 * nor accepts its packets. The option gives no user a new right, because any socket may ask for IP_FREEBIND.
 *
 * It holds for the whole network namespace, so the last user sets it back. After a crash, the next daemon does.
 *
 * Reference: ip-sysctl.rst, "ip_nonlocal_bind".
 */
import { writeFileSync } from 'node:fs';
import { textOf } from '../kernel-files.ts';

const OPTIONS = ['ipv4', 'ipv6'].map((family) => `/proc/sys/net/${family}/ip_nonlocal_bind`);

/** The kernel takes any value but 0 for "on". An operator writes 1, so this value shows who has turned it on. */
const OURS = '2';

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
  for (const path of optionsThatAre('0')) {
    if (!write(path, OURS)) {
      release();
      return null;
    }
    turnedOn.add(path);
  }
  return { [Symbol.dispose]: release };
}

/** Call it when the daemon starts. */
export function endNonlocalBindAfterCrash(): void {
  for (const path of optionsThatAre(OURS)) write(path, '0');
}

/** A machine without IPv6 lacks the second option. */
function optionsThatAre(value: string): readonly string[] {
  return OPTIONS.filter((option) => textOf(option) === value);
}

function write(path: string, value: string): boolean {
  try {
    writeFileSync(path, value);
    return true;
  } catch {
    return false;
  }
}
