/** OCF agents of real programs: the clauses of the contract that the tier `programs` leaves out. */
import { describeOcfPrograms } from '../support/ocf-programs.ts';

await describeOcfPrograms('rest');
