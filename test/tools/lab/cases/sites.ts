/** The sites that several files of cases share. */
import type { SiteChoice } from '../loop/site.ts';
import { threeNodes, twoDisks } from '../setups/plain.ts';
import { ledger } from '../workloads/ledger.ts';

export const NATIVE: SiteChoice = { setup: threeNodes, workloads: [ledger] };
/** Each node has its own kernel and page cache, and the target has PREEMPT AND ABORT and APTPL. */
export const GUESTS: SiteChoice = { setup: threeNodes, workloads: [ledger], lab: 'kernel' };
export const GUESTS_WITH_TWO_DISKS: SiteChoice = { ...GUESTS, setup: twoDisks };
