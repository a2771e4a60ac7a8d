/** Numbers of socket(2) and socket(7) that several kinds of sockets share. They are the same on x86-64 and arm64. */
export const SOCK_DGRAM = 2;
export const SOCK_RAW = 3;
export const SOCK_CLOEXEC = 0o2_000_000;
export const SOL_SOCKET = 1;
