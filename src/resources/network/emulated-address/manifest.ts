/** The type `emulated-address`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { parsed, parseEndpoint } from '../../values.ts';

/** Where something answers: `host:port`, or the path of a socket. */
const meetingPoint = parsed((value) => {
  if (typeof value !== 'string') return null;
  return value.startsWith('/') || parseEndpoint(value) !== null ? value : null;
}, 'host:port, or the absolute path of a socket');

export const emulatedAddressSchema = z.strictObject({
  segment: meetingPoint,
  address: z.string().min(1, 'expected a name'),
  target: meetingPoint,
});

export const manifest: Manifest = {
  summary: 'The floating address of the demo.',
  class: 'address',
  claims: [{ parameter: 'address', kind: 'emulated address', within: 'segment' }],
  schema: emulatedAddressSchema,
  perNode: ['target'],
  timeouts: seconds({ start: 5, stop: 5, interval: 1, monitor: 3 }),
  descriptions: {
    segment: 'Where the emulated network answers.',
    target: 'Where the application listens on this node.',
  },
  provesStop: false,
  createAgent: async () => new (await import('./agent.ts')).EmulatedAddressAgent(),
};
