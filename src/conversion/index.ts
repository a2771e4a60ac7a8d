/**
 * The only entrance to the conversion of the early releases. `README.md` says which those are, and explains it.
 * No code outside this folder knows their formats.
 */
export { convertedBackup } from './backup.ts';
export { refuseEarlyContent, refuseEarlyLog } from './early-log.ts';
export { convertNode, type EarlyNode, keptPathsOf, readEarlyNode } from './node.ts';
