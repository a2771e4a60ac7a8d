/** The problem codes about commands, processes, devices and the network of this machine. */
import type { ProblemTable } from './table.ts';

export const LINUX = {
  COMMAND_NOT_FOUND: {
    cause: 'a required program is not installed or not executable',
    remedy: 'install the package that contains it, or correct its permissions',
    lasts: true,
  },
  COMMAND_OUT_OF_REACH: {
    cause:
      'a program was not found, and its directory is on a network file system or is not mounted',
    remedy: 'mount the directory or correct the path; the cluster retries automatically',
  },
  COMMAND_NOT_STARTED: {
    cause: 'the operating system refused to start a program',
    remedy: 'check whether this node has run out of processes, memory or file descriptors',
  },
  COMMAND_OUTPUT_TOO_LARGE: {
    cause: 'a program printed too much output, so the daemon does not trust its result',
    remedy: 'run the command by hand and see what it prints',
  },
  COMMAND_TIMED_OUT: {
    cause: 'a program did not finish within its timeout and was killed',
    remedy: 'check for a hung device or server; if the program is just slow, raise the timeout',
  },
  NATIVE_CALLS_UNAVAILABLE: {
    cause: 'the daemon cannot load a shared library that it needs',
    remedy: 'install the library that the message names',
  },
  ADDRESS_UNGUARDED: {
    cause:
      'this kernel lacks the nftables families that Holdfast needs to filter the floating address',
    remedy: 'use a kernel with the inet and arp families, or put the address on a bridge',
  },
  PACKET_FILTER_FAILED: {
    cause: 'the kernel refused a change of the packet filter that guards floating addresses',
    remedy: 'check that nftables is installed and that the kernel has its families inet and arp',
  },
  NETWORK_CHANGE_REFUSED: {
    cause: 'the kernel refused to change a network interface or an address',
    remedy: 'read the reason in the message; the daemon needs CAP_NET_ADMIN and CAP_NET_RAW',
  },
  DEVICE_NOT_FOUND: {
    cause:
      'the node lacks the named network interface, or has no interface in the subnet of a floating address',
    remedy: 'correct `device` or `address`, or configure the interface on that node',
  },
  DEVICE_UNREADABLE: {
    cause: 'a block device is missing or cannot be read',
    remedy: 'check the device and the paths to it',
  },
  FLOATING_ADDRESS_INVALID: {
    cause: 'the address of a resource is not an IP address with a prefix length',
    remedy: 'write it as 192.0.2.9/24 or 2001:db8::9/64',
    lasts: true,
  },
  PIPE_GARBLED: {
    cause: 'a message between the daemon and one of its processes is unreadable',
    remedy: 'check that both have the same version; keep the log and report the problem',
  },
  PROCESS_NOT_KILLED: {
    cause:
      'a process was killed but did not exit, most likely because it is in uninterruptible sleep (state D)',
    remedy:
      'find out which device the process is waiting for; it exits when that I/O completes or fails',
  },
  CGROUP_FAILED: {
    cause: 'the cgroup of an application cannot be used',
    remedy: 'check that cgroup v2 is mounted and that the daemon can write to it',
  },
  UNDO_FAILED: {
    cause: 'a teardown command failed, so the node may still hold the resource',
    remedy: 'read its output in the message, and run it by hand',
  },
  USER_UNKNOWN: {
    cause: 'the user that should run a program does not exist on this node',
    remedy: 'create the user on every node with the same id, or correct the definition',
    lasts: true,
  },
  USER_DIFFERS: {
    cause:
      "the application's user has a different uid or gid than on the owner, so it may lose access to its files",
    remedy: 'compare `id USER` on the nodes, and give the user the same uid and gid everywhere',
  },
  USER_OUT_OF_REACH: {
    cause:
      'this node cannot resolve the user, possibly because its directory service (LDAP, SSSD, NIS) is down',
    remedy: 'check the directory server with `getent passwd USER`, or correct the definition',
  },
  UNMOUNT_FAILED: {
    cause: 'a file system was not unmounted in time, because its device is still in use',
    remedy: 'stop what the message names; the next owner fences and gets HOLDFAST_CLEAN=no',
  },
  SEGMENT_UNREACHABLE: {
    cause: 'the emulated network segment does not answer on its socket',
    remedy: "start the demo's network segment first",
  },
  PATH_NOT_TRUSTED: {
    cause: 'another user could redirect or change a path that root must use',
    remedy:
      'make root the owner of the link or directory that the message names, or use another path',
  },
} as const satisfies ProblemTable;
