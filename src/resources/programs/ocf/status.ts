/**
 * Turns the exit status of an OCF agent into an outcome.
 *
 * Reference: OCF Resource Agent API 1.1, "exit status codes"; Pacemaker Administration, "How are OCF Return Codes
 * Interpreted" (soft, hard, fatal).
 */
import type { ProblemCode } from '../../../lib/problems.ts';
import type { OcfStatus, Outcome } from '../../agent.ts';

type Meaning = { readonly code: ProblemCode | null; readonly text: string };

const MEANINGS: Readonly<Record<OcfStatus, Meaning>> = {
  0: { code: null, text: '' },
  1: { code: 'OCF_FAILED', text: 'failed' },
  2: { code: 'OCF_ARGUMENTS', text: 'cannot use its parameters on this node' },
  3: { code: 'OCF_UNIMPLEMENTED', text: 'does not offer this action' },
  4: { code: 'OCF_PERMISSION', text: 'lacks permissions' },
  5: { code: 'OCF_NOT_INSTALLED', text: 'lacks a program or a file on this node' },
  6: { code: 'OCF_NOT_CONFIGURED', text: 'cannot run on any node with these parameters' },
  7: { code: null, text: 'is not running' },
  8: { code: null, text: 'runs in the promoted role' },
  9: { code: 'OCF_FAILED', text: 'has failed in the promoted role' },
  190: { code: 'OCF_DEGRADED', text: 'runs, but is degraded' },
  191: { code: 'OCF_DEGRADED', text: 'runs promoted, but is degraded' },
};

/** `said`: the agent's own reason, from its standard error. A status outside the standard is a failure. */
export function outcomeOfStatus(status: number, agent: string, message: string): Outcome {
  const found = status in MEANINGS ? (status as OcfStatus) : undefined;
  const { code, text } = MEANINGS[found ?? 1];
  const told = [`${agent} ${text}`, message].filter((part) => part !== '').join(': ');
  const number = found === undefined ? ` (status ${status})` : '';
  return { status: found ?? 1, code, detail: text === '' ? message : `${told}${number}` };
}
