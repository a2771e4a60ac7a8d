/** Converts the content of an early backup in memory. The file stays as it is. */
import { isMap } from '../config/shape.ts';
import { convertedFileText } from './configuration.ts';
import { convertedState, isEarlyState } from './state.ts';

/** Returns any other content unchanged. @throws HoldfastError CORRUPT_SNAPSHOT */
export function convertedBackup(content: unknown): unknown {
  if (!isMap(content) || !isEarlyState(content['state'])) return content;
  const config = convertedFileText(String(content['config']));
  return { ...content, config, state: convertedState(content['state']) };
}
