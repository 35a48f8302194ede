import { isDeepStrictEqual } from 'node:util';
import type { Passage } from '../../../support/manual.js';

interface Outcome {
  readonly returned?: string;
  /** The class of the error. */
  readonly error?: string;
  readonly code?: unknown;
  readonly message?: string;
  readonly outcome?: string;
  readonly isFromCallback?: boolean;
}

export interface Observation {
  readonly outcome: Outcome;
  /** The result of each step, and each error that the program has caught. */
  readonly log: readonly { readonly caught?: Outcome; readonly close?: string }[];
  /** The length of the log when a nested transaction first failed. */
  readonly nestFailedAt?: number;
  /** The outcome of closing the client, if the program has done that. */
  readonly closed?: unknown;
  readonly rows: { readonly entries: readonly unknown[] };
  /** The state of Mongoose's documents, which it resets if the call fails. */
  readonly documents?: unknown;
  readonly pool: unknown;
  /** The state of the pool before any program has used it. */
  readonly initialPool?: unknown;
  readonly unhandled: readonly Outcome[];
}

export interface Comparison {
  readonly program: { readonly start?: string };
  readonly own: Observation;
  readonly fenced: Observation;
}

interface Target {
  readonly client: string;
  readonly url: string;
}

interface AllowedDifference {
  readonly name: string;
  /** The text of the manual, the TSDoc or a header comment that promises this behaviour. */
  readonly passage: Passage;
  /** Whether the entry is about a transaction that has committed. By default, it is about one that has not. */
  readonly isCommitted?: boolean;
  /** Whether the own transaction continues where the fenced one fails. The fenced one must then store nothing. */
  readonly ownEscapes?: boolean;
  readonly applies: (comparison: Comparison, target: Target) => boolean;
}

const PARTS = ['outcome', 'log', 'closed', 'rows', 'documents', 'pool', 'unhandled'] as const;

const ERROR_TABLE = { page: 'docs/reference/transaction-errors.md', heading: 'Transaction errors' };
const ABORTING_ERRORS = { page: 'docs/reference/transaction-errors.md', heading: 'Errors that abort the transaction' };

/** Unless it sets `ownEscapes`, an entry allows only another outcome of the call, and the reset of documents that follows from it. */
export const ALLOWED_DIFFERENCES: readonly AllowedDifference[] = [
  {
    name: 'a stale token is refused',
    passage: { ...ERROR_TABLE, phrase: 'A newer holder has written' },
    applies: ({ own, fenced }) => own.outcome.message === 'stale' && fenced.outcome.error === 'StaleTokenError',
  },
  {
    name: 'a call fails if it has caught an error that aborts the transaction',
    passage: { ...ABORTING_ERRORS, phrase: 'abort the transaction even if your method catches them' },
    applies: ({ own, fenced }, { client, url }) =>
      url.startsWith('postgres:') &&
      own.log.some(({ caught }) => caught?.error !== undefined && caught.error !== 'RangeError') &&
      !own.outcome.isFromCallback &&
      fenced.outcome.error === (client.startsWith('TypeORM') ? 'QueryFailedError' : 'LockUsageError'),
  },
  {
    name: 'the check before COMMIT, instead of COMMIT, fails if the client is closed',
    passage: { ...ERROR_TABLE, phrase: 'the client was closed' },
    applies: ({ own, fenced }) =>
      own.closed === 'closed' && own.outcome.isFromCallback === false && fenced.outcome.outcome === 'not-applied',
  },
  {
    name: "the method's error is rethrown even if ROLLBACK fails on a closed client",
    passage: { ...ERROR_TABLE, phrase: 'any other error from the method' },
    applies: ({ own, fenced }) =>
      own.closed === 'closed' && own.outcome.isFromCallback === false && fenced.outcome.isFromCallback === true,
  },
  {
    name: 'a call fails if closing the client has aborted its MongoDB transaction',
    passage: {
      source: 'lib/fencing/clients/mongodb/mongoose.client.ts',
      phrase: 'If the client closes during the method, the transaction rolls back and the call fails',
    },
    applies: ({ own, fenced }, { url }) =>
      url.startsWith('mongodb') &&
      own.closed === 'closed' &&
      'returned' in own.outcome &&
      fenced.outcome.error === 'LockUsageError',
  },
  {
    name: 'a custom client that is closed cannot confirm its commit on PostgreSQL',
    passage: { ...ERROR_TABLE, phrase: 'The database could not confirm the commit' },
    isCommitted: true,
    applies: ({ own, fenced }, { client, url }) =>
      client === 'a custom client' &&
      url.startsWith('postgres:') &&
      own.closed === 'closed' &&
      fenced.outcome.outcome === 'unknown',
  },
  {
    name: 'on MySQL and MariaDB, COMMIT is sent as a query, so a closed client reports a failed query',
    passage: {
      page: 'docs/reference/known-limits.md',
      heading: 'Fenced transactions',
      phrase: 'this package sends COMMIT before the client does',
    },
    applies: ({ own, fenced }, { url }) =>
      url.startsWith('mysql:') &&
      own.closed === 'closed' &&
      own.outcome.isFromCallback === false &&
      /^Failed query: COMMIT|connection is in closed state/.test(fenced.outcome.message ?? ''),
  },
  {
    name: "the method's error is rethrown, where postgres.js throws the one that has aborted the transaction",
    passage: { ...ERROR_TABLE, phrase: 'any other error from the method' },
    applies: ({ own, fenced }, { client }) =>
      client.includes('postgres.js') &&
      own.outcome.isFromCallback === false &&
      fenced.outcome.isFromCallback === true &&
      fenced.outcome.code === '25P02',
  },
  {
    name: 'the check before COMMIT, instead of COMMIT, fails if Prisma has already rolled back',
    passage: {
      source: 'lib/fencing/clients/prisma/prisma.client.ts',
      phrase: 'aborts the transaction inside such a savepoint, the call throws `LockBackendError`',
    },
    applies: ({ own, fenced }) =>
      /commit cannot be executed on a transaction that was rolled back/.test(own.outcome.message ?? '') &&
      fenced.outcome.outcome === 'not-applied',
  },
  {
    name: 'queries are refused after TypeORM has rolled back because a nested transaction could not begin',
    passage: { ...ABORTING_ERRORS, phrase: 'nothing is written' },
    ownEscapes: true,
    applies: ({ own, fenced }, { client }) =>
      client === 'TypeORM' &&
      own.log.some(({ caught }) => caught?.code === '25P02') &&
      !('returned' in own.outcome) &&
      fenced.outcome.error !== undefined &&
      refusesRemainingSteps(own, fenced),
  },
  {
    name: 'on a joined client, a failed nested transaction fails the call',
    passage: {
      page: 'docs/reference/fencing.md',
      heading: 'Nested transactions',
      phrase: 'If it fails or rolls back, the call fails',
    },
    ownEscapes: true,
    applies: ({ own, fenced }, { client }) =>
      client.endsWith('joined queries') &&
      own.nestFailedAt !== undefined &&
      isDeepStrictEqual(own.log.slice(0, own.nestFailedAt), fenced.log.slice(0, own.nestFailedAt)) &&
      !('returned' in fenced.outcome),
  },
  {
    name: 'a setting in a nested transaction of a joined Prisma client fails the call',
    passage: {
      page: 'docs/integrations/prisma.md',
      heading: 'Row-level security',
      phrase: 'in a nested `$transaction()` is refused',
    },
    ownEscapes: true,
    applies: ({ own, fenced }, { client }) =>
      client === 'Prisma with joined queries' && !('returned' in fenced.outcome) && isSameUntilSetting(own, fenced),
  },
];

/** Whether a setting was refused in the fenced transaction, and both logs are equal up to that refusal. */
function isSameUntilSetting(own: Observation, fenced: Observation): boolean {
  const errors = [...fenced.log.map(({ caught }) => caught), fenced.outcome];
  const at = errors.findIndex((error) => error?.message?.includes('fencing-prisma-setting'));
  return at >= 0 && isDeepStrictEqual(own.log.slice(0, at), fenced.log.slice(0, at));
}

/** Whether the logs differ, and no fenced query succeeds from the first difference on. */
function refusesRemainingSteps(own: Observation, fenced: Observation): boolean {
  const at = own.log.findIndex((entry, i) => !isDeepStrictEqual(entry, fenced.log[i]));
  return at >= 0 && fenced.log.slice(at).every(({ caught, close }) => caught !== undefined || close !== undefined);
}

/** The clone has the same prototypes as a child's message, which is created outside Jest's sandbox. */
const UNCHANGED_ROWS = structuredClone({ entries: [], accounts: [{ id: 1, balance: 100 }], orders: [] });

/** The step `setVariable` has no effect if it is refused or rolled back. */
const omitVariable = ({ pool }: Observation): string => String(pool).replaceAll(' acme', '');

/** Describes each difference that is not allowed. */
export function findDifferences(comparison: Comparison, target: Target): string[] {
  const { program, fenced } = comparison;
  const escapes = ALLOWED_DIFFERENCES.some(({ ownEscapes, applies }) => ownEscapes && applies(comparison, target));
  const own = escapes ? { ...comparison.own, log: fenced.log, rows: UNCHANGED_ROWS } : comparison.own;
  const isStored = own.rows.entries.length > 0;
  const isAllowed = ALLOWED_DIFFERENCES.some(
    ({ isCommitted = false, applies }) => isCommitted === isStored && applies(comparison, target),
  );
  const failsOnlyIfFenced = 'returned' in own.outcome && !('returned' in fenced.outcome);
  // The fenced program has failed before its step `close`, so only the own one has closed its client.
  const closesOnlyIfOwn = escapes && own.closed !== undefined && fenced.closed === undefined;
  const isExcused = (part: string): boolean =>
    isAllowed &&
    (part === 'outcome' ||
      (part === 'documents' && failsOnlyIfFenced) ||
      (part === 'closed' && closesOnlyIfOwn) ||
      (part === 'pool' && closesOnlyIfOwn && omitVariable(fenced) === String(fenced.initialPool)) ||
      (part === 'pool' && escapes && omitVariable(own) === omitVariable(fenced)));
  return PARTS.filter((part) => !isDeepStrictEqual(own[part], fenced[part]) && !isExcused(part)).map(
    (part) =>
      `${part} of ${JSON.stringify(program)}\n  own:    ${JSON.stringify(own[part])}\n  fenced: ${JSON.stringify(fenced[part])}`,
  );
}
