/**
 * Shows what smaller chunks would cost. The cost depends on how many chunks a database spans, and a guest has no space
 * for a large one. So a second dm-era with tiny chunks lies on the mirror, and keeps its metadata there too.
 */
import type { Machine } from '../../test/tools/lab/lab.ts';

const METADATA_SECTORS = 16_384;
const DMSETUP = 'set -e; export DM_DISABLE_UDEV=1';

export class SmallChunks {
  /** It passes all requests through until `use` names a size. */
  readonly device = '/dev/mapper/chunks';
  readonly #owner: Machine;
  readonly #sectors: number;

  private constructor(owner: Machine, sectors: number) {
    this.#owner = owner;
    this.#sectors = sectors;
  }

  static async create(owner: Machine, top: string): Promise<SmallChunks> {
    const sectors = Number(await owner.ok(`blockdev --getsz ${top}`)) - METADATA_SECTORS;
    await owner.ok(`${DMSETUP}
      dmsetup create chunks-metadata --table '0 ${METADATA_SECTORS} linear ${top} 0'
      dmsetup create chunks-data --table '0 ${sectors} linear ${top} ${METADATA_SECTORS}'
      dmsetup create chunks --table '0 ${sectors} linear /dev/mapper/chunks-data 0'`);
    return new SmallChunks(owner, sectors);
  }

  /** Begins a new era with chunks of this size. Null: only the mirror's own chunks count. */
  async use(chunkKib: number | null): Promise<void> {
    await this.#load('linear /dev/mapper/chunks-data 0');
    if (chunkKib === null) return;
    await this.#owner.ok('dd if=/dev/zero of=/dev/mapper/chunks-metadata bs=4k count=1 conv=fsync');
    await this.#load(`era /dev/mapper/chunks-metadata /dev/mapper/chunks-data ${2 * chunkKib}`);
  }

  async #load(target: string): Promise<void> {
    await this.#owner.ok(
      `${DMSETUP}; dmsetup load chunks --table '0 ${this.#sectors} ${target}'; dmsetup resume --nolockfs chunks`,
    );
  }
}
