/** The shape of the problem codes of one module. */

type Entry = {
  readonly cause: string;
  readonly remedy: string;
  /**
   * Set if a start that failed with this code fails again until an operator acts. Not set if the cause
   * can go away, such as a device that is attached late.
   */
  readonly lasts?: true;
};

export type ProblemTable = Readonly<Record<string, Entry>>;
