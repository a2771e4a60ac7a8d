/**
 * Divides the resident memory of a Node process into its parts. The parts add up to the process's `VmRSS`.
 *
 * Reference: proc_pid_smaps(5).
 */

/** In MB of 2^20 bytes. */
export type MemoryParts = {
  /** Pages of Node's executable. The kernel holds them once, but counts them for each process. */
  readonly nodeBinary: number;
  /** Pages of other files: the C and C++ libraries, LevelDB, koffi, nftables. */
  readonly libraries: number;
  /** JavaScript objects, bytecode and machine code, with the free room between them. */
  readonly v8Heap: number;
  /** `malloc` (buffers, V8's compilers, OpenSSL, LevelDB), stacks, and the variables of libraries. */
  readonly otherPrivate: number;
  readonly rss: number;
};

/** @param smaps the text of `/proc/PID/smaps` */
export function memoryParts(smaps: string): MemoryParts {
  const parts = { nodeBinary: 0, libraries: 0, v8Heap: 0, otherPrivate: 0, rss: 0 };
  for (const map of smaps.split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m)) {
    const field = (name: string): number =>
      Number(new RegExp(`^${name}: +(\\d+) kB`, 'm').exec(map)?.[1] ?? 0) / 1024;
    const [rss, anonymous] = [field('Rss'), field('Anonymous')];
    parts.rss += rss;
    parts[/^.*\/node\n/.test(map) ? 'nodeBinary' : 'libraries'] += rss - anonymous;
    // Only V8 marks its maps with MADV_DONTFORK, which the kernel shows as "dc".
    parts[/^VmFlags:.* dc\b/m.test(map) ? 'v8Heap' : 'otherPrivate'] += anonymous;
  }
  return parts;
}
