/** A log that drops every line. */
import type { Logger } from '../../src/observability/logger.ts';

const drop = () => undefined;
export const silentLogger: Logger = {
  debug: drop,
  info: drop,
  warn: drop,
  error: drop,
  flush: () => Promise.resolve(),
};
