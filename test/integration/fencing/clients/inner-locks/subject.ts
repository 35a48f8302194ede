import type { Lease } from 'nestjs-locked';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';

export type Query = (sql: string) => Promise<Record<string, unknown>[]>;
export type Level = 'READ COMMITTED' | 'REPEATABLE READ' | 'SERIALIZABLE';

/** An application whose services know nothing of the fenced transaction that they run in. */
export interface Subject {
  /** Runs a fenced transaction. */
  transact<T>(lease: Lease, work: () => Promise<T>): Promise<T>;
  /** Runs on the injected client. */
  readonly query: Query;
  /** Runs the transaction of an inner service. */
  readonly inner: <T>(work: (query: Query) => Promise<T>) => Promise<T>;
  close(): Promise<unknown>;
}

/** @param level Is set in the way that the manual gives for the client. */
export type OpenSubject<S extends Subject = Subject> = (level?: Level) => Promise<S>;

/** Returns a function that opens a subject until the end of the test, and adds `run` for its fenced transactions. */
export function useSubjects<S extends Subject>(open: OpenSubject<S>) {
  const opened: Subject[] = [];
  afterEach(() => Promise.all(opened.splice(0).map((subject) => subject.close())));

  return async (level?: Level, options?: Parameters<typeof createLocker>[0]) => {
    const subject = await open(level);
    const locker = createLocker(options);
    opened.push(subject);
    const run = <T>(work: () => Promise<T>, key = 'order'): Promise<T> =>
      locker.using(key, (lease) => subject.transact(lease, work));
    return { ...subject, run };
  };
}
