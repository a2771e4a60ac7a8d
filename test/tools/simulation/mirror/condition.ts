/** Lets a simulated kernel sleep until its own state allows it to go on. That costs no timer. */
export class Condition {
  #sleepers: (() => void)[] = [];

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise<void>((wake) => this.#sleepers.push(wake));
  }

  changed(): void {
    for (const wake of this.#sleepers.splice(0)) wake();
  }
}
