/** What befalls a witness and its servers. Only the family `witness` draws these. The rates compare with `storm.ts`. */
import type { Fault } from '../faults.ts';
import type { SimulatedWitness } from '../witness.ts';
import { deadCard } from './networks.ts';

type Trouble = SimulatedWitness['trouble'];

function troubled(
  name: string,
  rate: number,
  trouble: (amount: number) => Partial<Trouble>,
): Fault {
  const begin: Fault['begin'] = ({ cluster: { witness }, amount }) => {
    Object.assign(witness.trouble, trouble(amount));
    return () => witness.heal();
  };
  return { name, rate, longestMs: 500, begin };
}

export const witnessFaults: readonly Fault[] = [
  troubled('witness-gone', 2, () => ({ isGone: true })),
  troubled('witness-answers-lost', 3, () => ({ losesAnswers: true })),
  troubled('witness-swaps-late', 4, (amount) => ({ swapsLateMs: amount })),
  {
    name: 'witness-put-back',
    rate: 2,
    longestMs: 1,
    begin: ({ cluster, amount }) => void cluster.witness.putBack(1 + (amount % 100)),
  },
  deadCard,
];
