/** The unit of CPU time in `/proc`: USER_HZ is 100 on x86-64 and arm64 (proc_stat(5)). */
export const TICK_MS = 10;
