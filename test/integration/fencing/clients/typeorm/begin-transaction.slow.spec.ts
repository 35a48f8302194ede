import { setImmediate } from 'node:timers/promises';
import type { DataSource, QueryRunner } from 'typeorm';
import { beginTransaction, runAndCommit } from '../../../../../lib/fencing/clients/typeorm/transaction.js';

/** Creates a DataSource whose query runner only records its calls. `failing` overrides individual methods. */
function createStub(failing: Partial<QueryRunner> = {}): { source: DataSource; calls: string[] } {
  const calls: string[] = [];
  const record = (name: string) => (): Promise<void> => Promise.resolve(void calls.push(name));
  const runner = {
    isReleased: false,
    isTransactionActive: false,
    startTransaction: record('begin'),
    commitTransaction(this: QueryRunner) {
      return this.query('COMMIT');
    },
    connect: () => Promise.resolve({ destroy: record('destroy') }),
    release: record('release'),
    query: record('query'),
    ...failing,
  };
  return { source: { options: {}, createQueryRunner: () => runner } as unknown as DataSource, calls };
}

function failWith(message: string): () => Promise<never> {
  return () => Promise.reject(new Error(message));
}

describe('beginTransaction()', () => {
  it('throws the connection error and restores no settings if it cannot connect', async () => {
    const { source, calls } = createStub({ startTransaction: failWith('no connection') });
    const restore = (): Promise<void> => Promise.resolve(void calls.push('restore'));
    const afterBegin = (): Promise<void> => Promise.resolve(void calls.push('afterBegin'));
    await expect(beginTransaction(source, { afterBegin, restore })).rejects.toThrow('no connection');
    expect(calls).toEqual(['release']);
  });

  it('throws the original error and closes the connection if the settings cannot be restored', async () => {
    const { source, calls } = createStub();
    await expect(
      beginTransaction(source, { afterBegin: failWith('refused'), restore: failWith('not restored') }),
    ).rejects.toThrow('refused');
    await setImmediate();
    expect(calls).toEqual(['begin', 'destroy', 'release']);
  });

  it('returns a transaction that succeeds even if the settings cannot be restored after COMMIT', async () => {
    const { source, calls } = createStub();
    const transaction = await beginTransaction(source, {
      afterBegin: () => Promise.resolve(),
      restore: failWith('not restored'),
    });
    const commit = { engine: 'postgres', sendCommit: () => Promise.resolve(void calls.push('commit')) } as const;
    expect(await runAndCommit(transaction, () => Promise.resolve('done'), commit)).toBe('done');
    await setImmediate();
    expect(calls).toEqual(['begin', 'commit', 'destroy', 'release']);
  });
});
