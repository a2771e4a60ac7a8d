/** A log that drops every line. */
import type { Logger } from '../../../src/linux/logger/logger.ts';

const drop = () => undefined;
export const silentLogger: Logger = {
  debug: drop,
  info: drop,
  warn: drop,
  error: drop,
  flush: () => Promise.resolve(),
};
