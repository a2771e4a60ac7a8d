/** Turns a decision against the data into an error that tells an operator what the directory holds. */
import type { DataStamp, ExpectedData } from '../../cluster/service-data.ts';
import { HoldfastError } from '../../lib/error.ts';
import { type DataRefusal, decide, type FoundData } from './decide.ts';
import { MARKER } from './identity.ts';
import type { Site } from './port.ts';

/** @throws HoldfastError SERVICE_DATA_MISSING, SERVICE_DATA_DIFFERENT */
export function decideOrRefuse(site: Site, expected: ExpectedData, found: FoundData) {
  const decision = decide(expected, found);
  if (decision === 'create' || decision === 'adopt' || decision === 'serve') return decision;
  const code = decision === 'missing' ? 'SERVICE_DATA_MISSING' : 'SERVICE_DATA_DIFFERENT';
  const detail = `${site.directory} ${describeRefusal(decision, expected, found)}`;
  throw new HoldfastError(code, { detail });
}

function describeRefusal(refusal: DataRefusal, expected: ExpectedData, found: FoundData): string {
  if (expected.kind !== 'recorded' || found.kind === 'none') return 'is missing or empty';
  if (found.kind === 'unmarked') return `holds data without the file ${MARKER}`;
  if (refusal === 'different')
    return `holds ${describeDifference(expected.record.identity, found.identity)}`;
  if (refusal === 'changed') return 'was overwritten or changed after the service had stopped';
  const served = `the service still ran at ${timeOf(expected.stamp)}`;
  return `holds an outdated copy from ${timeOf(found.stamp)}; ${served}`;
}

function timeOf(stamp: DataStamp | undefined): string {
  if (!stamp?.atMs) return 'an unknown time';
  return `${new Date(stamp.atMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

function describeDifference(recorded: string, found: string): string {
  const withoutBirth = (identity: string) => identity.slice(0, identity.lastIndexOf('/'));
  return withoutBirth(found) === withoutBirth(recorded)
    ? 'copied or replaced data, which may lack the newest writes'
    : 'the data of another instance';
}
