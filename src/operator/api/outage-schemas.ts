/** The outages of a group, as the operator interface shows them. `status/outages.ts` makes them from the record. */
import { z } from 'zod';
import { causeSchema, STEP_PHASES } from '../../cluster/outages/schema.ts';
import { STAGE_KINDS } from '../../lib/outage.ts';
import { counter, epoch, fields, name } from '../../lib/schema.ts';

const millis = z.number().describe('milliseconds');
const time = z.number().describe('milliseconds since 1970');
const list = <T>(element: z.ZodType<T>): z.ZodType<readonly T[]> => z.array(element);

const part = fields({
  phase: z.enum([...STEP_PHASES, 'wait']),
  resource: name.optional(),
  waitsFor: z
    .enum([...STAGE_KINDS, 'unknown'])
    .optional()
    .describe('only for a `wait`, which is the time in which nothing else was measured'),
  node: name.nullable(),
  offsetMs: millis.describe('from the start of the outage'),
  durationMs: millis.describe(
    'its share of the outage; of parts that overlap, the one that ends last gets the common time',
  ),
  ranMs: millis.describe('how long it took, with the time beside other parts'),
  hasFailed: z.literal(true).optional(),
});
export type OutagePart = z.infer<typeof part>;

const summaryFields = {
  startMs: time.describe('when the group was last known to be served'),
  endMs: time.nullable().describe('null: it goes on'),
  unknownMs: millis.describe('its first part, in which no node knows whether the group was served'),
  knownMs: millis.describe('the rest of its length'),
  isPlanned: z.boolean().describe('it was ordered, and nothing has failed'),
  from: name.nullable().describe('null: the group had not served before, or was stopped'),
  to: name.nullable().describe('the node that served afterwards'),
  epoch: epoch.describe('that of its last takeover, or the one that was interrupted'),
  index: counter.nullable().describe('the log entry that has ended it'),
  takeovers: counter,
  cause: causeSchema,
  setback: causeSchema.optional().describe('the first thing that went wrong afterwards'),
};
export const outageSummary = fields(summaryFields);
export type OutageSummary = z.infer<typeof outageSummary>;

export const outage = fields({
  ...summaryFields,
  parts: list(part)
    .nullable()
    .describe('they add up to its length; null: the record has dropped them, and the messages'),
});
export type Outage = z.infer<typeof outage>;

const availability = fields({
  servedMs: millis,
  plannedMs: millis,
  unplannedMs: millis,
  unknownMs: millis,
  planned: counter.describe('the number of outages'),
  unplanned: counter,
  possible: counter.describe('the outages of which all the time is unknown'),
}).describe('the four times add up to the time from `sinceMs` to `untilMs`');
export type Availability = z.infer<typeof availability>;

export const outageReport = fields({
  group: name,
  sinceMs: time.describe('the time that was asked for, as far as the record covers it'),
  untilMs: time,
  recordedSinceMs: time.nullable().describe('null: the group has no record yet'),
  owner: name.nullable().describe('the node that serves it now'),
  availability,
  outages: list(outage).describe('the newest of that time, oldest first'),
  omitted: counter.describe('the older outages that `limit` has left out'),
  dropped: list(fields({ startMs: time, endMs: time, count: counter })).describe(
    'of the outages in these times, only the sums are left',
  ),
  unwatched: list(fields({ startMs: time, endMs: time })).describe(
    'the times of maintenance, which count as unknown',
  ),
});
export type OutageReport = z.infer<typeof outageReport>;
