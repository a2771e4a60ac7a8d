/** The port `Daemon`, and all types of the API, derived from `operations.ts`. Importing this file loads no code. */
import type { z } from 'zod';
import type { Wanted } from '../../cluster/wanted/wanted.ts';
import type { ClusterSnapshot } from '../what-if/what-if.ts';
import type { OPERATIONS, OperationName } from './operations.ts';
import type { REQUESTS, RequestName } from './requests.ts';
import type { Answer, ClusterEvent, SCHEMAS, SchemaName } from './schemas.ts';

export type { OperationName } from './operations.ts';
export type * from './outage-schemas.ts';
export type * from './requests.ts';
export type * from './schemas.ts';

type Table = typeof OPERATIONS;

/** The operations that a GET asks for. */
export type QuestionName = {
  [Name in OperationName]: Table[Name]['route'] extends `GET ${string}` ? Name : never;
}[OperationName];

type InPath<Name extends OperationName> =
  Table[Name]['route'] extends `${string}{${infer Field}}${string}`
    ? Readonly<Record<Field, string>>
    : unknown;

type SchemaOf<Name extends OperationName> = Table[Name] extends {
  input: infer Input extends RequestName;
}
  ? (typeof REQUESTS)[Input]
  : z.ZodUnknown;

type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;
/** The compiler would accept any field for `unknown` or `{}`. */
type OrEmpty<T> = [keyof T] extends [never] ? Readonly<Record<string, never>> : T;

type Parsed<Name extends OperationName> = z.output<SchemaOf<Name>>;
/** A query has only texts, but its client passes the numbers and booleans that they stand for. */
type Sent<Name extends OperationName> = Name extends QuestionName
  ? { [Key in keyof Parsed<Name>]?: Parsed<Name>[Key] | undefined }
  : z.input<SchemaOf<Name>>;

/** What a client passes: the name in the path, and the query or the body. It may leave out what has a default. */
export type InputOf<Name extends OperationName> = OrEmpty<InPath<Name> & DeepReadonly<Sent<Name>>>;

/** What the daemon gets: the checked input with its defaults. The server also checks the definitions of `apply`. */
export type RequestOf<Name extends OperationName> = Name extends 'apply'
  ? Wanted & Omit<Parsed<Name>, keyof Wanted>
  : OrEmpty<InPath<Name> & DeepReadonly<Parsed<Name>>>;

/** The schema of a snapshot promises no form, because that changes between releases. */
type Named<Data> = Data extends 'ClusterSnapshot'
  ? ClusterSnapshot
  : Data extends `${infer Element}[]`
    ? readonly Named<Element>[]
    : z.infer<(typeof SCHEMAS)[Data & SchemaName]>;

export type AnswerOf<Name extends OperationName> = Answer<Named<Table[Name]['data']>>;

/**
 * What the operator server needs from the node: a method for each operation. `by` names the operator, for the history.
 * A method refuses by rejecting with a `HoldfastError`.
 */
export type Daemon = {
  readonly [Name in QuestionName]: (request: RequestOf<Name>) => Promise<AnswerOf<Name>>;
} & {
  readonly [Name in Exclude<OperationName, QuestionName>]: (
    request: RequestOf<Name>,
    by: string,
  ) => Promise<AnswerOf<Name>>;
} & {
  /** In the text format of Prometheus. */
  metrics(): Promise<string>;
  /** Returns the function that ends the subscription. */
  subscribe(listener: (event: ClusterEvent) => void): () => void;
};
