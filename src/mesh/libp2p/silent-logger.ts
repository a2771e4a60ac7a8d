/**
 * Switches off libp2p's own log, which formats several lines for each frame. To debug libp2p, leave this
 * logger out in `endpoint.ts` and set `DEBUG=libp2p:*`.
 */
import type { ComponentLogger, Logger } from '@libp2p/interface';

const nothing = (): void => {};
const silent: Logger = Object.assign(nothing, {
  error: nothing,
  trace: nothing,
  enabled: false,
  newScope: (): Logger => silent,
});

export const silentLogger: ComponentLogger = { forComponent: () => silent };
