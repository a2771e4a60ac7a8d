/** The command lines that run a guest. Its serial line is the standard input and descriptor 3. */
import { join } from 'node:path';
import { guestMac, networks, tapOf } from './network.ts';

export type Hardware = {
  readonly id: number;
  readonly name: string;
  /** The laboratory's run directory on the host. */
  readonly directory: string;
  readonly memoryMb: number;
  /** Image files on the host. The first is the guest's own disk. */
  readonly disks: readonly string[];
};

/** @param words for the kernel's command line */
export function userModeLinux(hardware: Hardware, words: readonly string[]): string[] {
  const { id, name, directory, memoryMb, disks } = hardware;
  return [
    'linux.uml',
    `mem=${memoryMb}M`,
    `uml_dir=${directory}/`,
    `umid=uml-${name}`,
    ...words,
    'con=null',
    'con0=null,fd:1',
    'ssl=null',
    'ssl0=fd:0,fd:3',
    'panic=1',
    // Since Linux 6.16, this is much faster than ptrace. Older kernels ignore it.
    'seccomp=auto',
    // User-mode Linux 7.2 corrupts its memory when a process with an io_uring forks, as Node does.
    'sysctl.kernel.io_uring_disabled=2',
    // A vector device stops for good if it finds no free memory for a packet. This keeps a 32nd of it free.
    `sysctl.vm.min_free_kbytes=${32 * memoryMb}`,
    ...disks.map((image, i) => `ubd${i}=${image}`),
    // gro=1 is required: without it iSCSI stalls.
    ...networks.map(
      (n) => `vec${n}:transport=tap,ifname=${tapOf(id, n)},mac=${guestMac(id, n)},depth=64,gro=1`,
    ),
  ];
}

/**
 * An emulated PC with Intel's watchdog chip. Its kernel stalls after a panic.
 *
 * @param boot the folder with `vmlinuz` and `initrd.img`
 */
export function qemu(hardware: Hardware, boot: string, words: readonly string[]): string[] {
  const { id, name, directory, memoryMb, disks } = hardware;
  // Defences against speculation only cost time on an emulated CPU.
  const line = [...words, 'console=ttyS1', 'net.ifnames=0', 'mitigations=off'].join(' ');
  return [
    'sh',
    '-c',
    'exec "$@" >&3',
    'sh',
    'qemu-system-x86_64',
    '-nodefaults',
    '-display',
    'none',
    '-accel',
    'tcg',
    '-cpu',
    'Nehalem',
    '-m',
    `${memoryMb}`,
    '-append',
    line,
    '-kernel',
    join(boot, 'vmlinuz'),
    '-initrd',
    join(boot, 'initrd.img'),
    '-chardev',
    `file,id=console,append=on,path=${join(directory, `${name}.console`)}`,
    '-serial',
    'stdio',
    '-serial',
    'chardev:console',
    '-device',
    'i6300esb',
    '-device',
    'virtio-rng-pci',
    '-virtfs',
    'local,path=/,mount_tag=host,security_model=none,multidevs=remap',
    ...disks.flatMap((image) => ['-drive', `file=${image},format=raw,if=virtio,cache=unsafe`]),
    ...networks.flatMap((n) => [
      '-netdev',
      `tap,id=net${n},ifname=${tapOf(id, n)},script=no,downscript=no`,
      '-device',
      `virtio-net-pci,netdev=net${n},mac=${guestMac(id, n)},romfile=`,
    ]),
  ];
}
