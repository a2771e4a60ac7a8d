/** Waits for the banner of OpenSMTPD. Reference: RFC 5321 §3.1. */
import { OK } from '../../agent.ts';
import { degraded } from '../../programs/readiness.ts';
import { firstLine, probeOf } from '../probe.ts';

export const probe = probeOf({
  // The server looks up the name of its client before it sends the banner.
  greeting: () => ({ farewell: 'QUIT\r\n', fromLoopback: true }),
  judge: (answer) => (answer.startsWith('220') ? OK : degraded(firstLine(answer))),
  isSilentWhenFull: true,
  mayWaitFor: 'DNS and the directory of users',
});
