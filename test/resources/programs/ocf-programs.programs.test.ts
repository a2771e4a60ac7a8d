/** OCF agents of real programs: one life of each, and its undoing by the guardian. */
import { describeOcfPrograms } from '../support/ocf-programs.ts';

await describeOcfPrograms('short');
