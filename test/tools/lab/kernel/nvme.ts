/**
 * The storage as NVMe over TCP, on Linux' own target (nvmet). That has reservations since Linux 6.13.
 *
 * LUN n is namespace n + 1. The target shows its reservations in no file, so the storage guest connects to itself and
 * asks. It uses none of the product's code for that.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { provide, refreshLists } from '../../sandbox/packages.ts';
import type { Machine, Reservation } from '../lab.ts';
import { cached } from './debian-image.ts';
import { run } from './host.ts';
import { guestAddress } from './network.ts';

const BUILD_TOOLS = { make: 'make', flex: 'flex', bison: 'bison', bc: 'bc', xz: 'xz-utils' };
/** Only the last byte differs. */
const uuid = (last: number) => `486f6c64-0000-4000-8000-${last.toString(16).padStart(12, '0')}`;
const identityOf = (lun: number) => `uuid.${uuid(0xa0 + lun)}`;

export function nvmeParameters(lun: number) {
  return { identity: identityOf(lun), 'volatile-reservations': true };
}

/** Answers the folder of the kernel modules. They are built once for each kernel. */
export async function nvmeModules(say: (line: string) => void): Promise<string> {
  const script = join(import.meta.dirname, 'nvme-modules.sh');
  const [release = ''] = readdirSync('/usr/lib/uml/modules');
  return await cached([readFileSync(script, 'utf8'), release], async (into) => {
    provide(BUILD_TOOLS, say);
    refreshLists();
    say(`building NVMe for Linux ${release}, once: this takes a few minutes`);
    await run(['sh', script, release, into], { timeoutMs: 1_800_000 });
  });
}

/** After a boot. Guest 0 starts the target first. */
export async function startNvme(guest: Machine, modules: string, luns: number): Promise<void> {
  const load = (names: string) => `for m in ${names}; do insmod ${modules}/$m.ko || exit; done`;
  await guest.ok(load('nvme-core nvme-fabrics nvme-tcp'));
  if (guest.id === 0) {
    const identities = Array.from({ length: luns }, (_, lun) => identityOf(lun));
    await guest.ok(`modprobe configfs; ${load('nvmet nvmet-tcp')}
      sh ${import.meta.dirname}/guest/nvme-target.sh ${identities.join(' ')}`);
  }
  await connect(guest, luns);
}

type Path = {
  readonly network?: 0 | 1;
  /** The guest whose host NQN and identifier it uses. */
  readonly host?: number;
  readonly keepAliveSeconds?: number;
};

/** Adds a path, and links /dev/lab/lunN. Writes fail about ten seconds after the last path's cut. */
export async function connect(guest: Machine, luns: number, path: Path = {}): Promise<void> {
  const { network = 0, host = guest.id, keepAliveSeconds = 5 } = path;
  const options = [
    `transport=tcp,traddr=${guestAddress(0, network)},trsvcid=4420,nqn=nqn.2026-01.lab:san`,
    `hostnqn=nqn.2026-01.lab:node${host},hostid=${uuid(host)}`,
    `keep_alive_tmo=${keepAliveSeconds},reconnect_delay=1,fast_io_fail_tmo=5,ctrl_loss_tmo=-1`,
  ];
  await guest.ok(`echo ${options.join()} > /dev/nvme-fabrics && mkdir -p /dev/lab || exit
    for id in $(seq ${luns}); do
      until file=$(grep -lsx $id /sys/block/nvme?n*/nsid); do sleep 0.05; done
      disk=\${file%/nsid}; ln -sfn /dev/\${disk##*/} /dev/lab/lun$((id - 1))
    done`);
}

/** Removes all paths, and with them the block devices. */
export async function disconnect(guest: Machine): Promise<void> {
  await guest.ok(
    'for file in /sys/class/nvme/*/delete_controller; do [ ! -e $file ] || echo 1 > $file; done',
  );
}

/** Prints an extended Reservation Report for each LUN, in hexadecimal. See linux/nvme_ioctl.h. */
const REPORT = `for $id (1 .. $ARGV[0]) {
  open(DISK, "/dev/lab/lun" . ($id - 1)) or die $!; vec($data, 1023, 8) = 0;
  $command = pack("L L x16 P x4 L L L x24", 0x0e, $id, $data, 1024, 255, 1);
  ioctl(DISK, 0xc0484e43, $command) eq "0 but true" or die "no report: $!";
  print unpack("H*", $data), "\\n" }`;

export async function nvmeReservations(storage: Machine, luns: number): Promise<Reservation[]> {
  const { status, output } = await storage.exec(`perl -e '${REPORT}' ${luns}`);
  const lines = status === 0 ? output.trim().split('\n') : [];
  return lines.map((line, lun) => {
    const report = Buffer.from(line, 'hex');
    const hosts = Array.from({ length: report.readUInt16LE(5) }, (_, index) => {
      const entry = report.subarray(64 * (index + 1));
      const key = entry.readBigUInt64LE(8).toString(16);
      return { id: entry.readUInt8(31), holds: entry.readUInt8(2) === 1, key };
    });
    const holder = hosts.find(({ holds }) => holds)?.id ?? null;
    const keys = Object.fromEntries(hosts.map(({ id, key }) => [id, key]));
    return { lun, holder, type: holder === null ? null : `RTYPE ${report[4]}`, keys };
  });
}
