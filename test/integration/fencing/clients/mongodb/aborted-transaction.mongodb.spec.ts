import { AsyncResource } from 'node:async_hooks';
import { type ClientSession, type Collection, type Db, type MongoClient, UUID } from 'mongodb';
import * as fencing from '../../../../../lib/fencing/index.js';
import { fencedTransaction } from '../../../../../lib/fencing/clients/mongodb/fenced.transaction.js';
import { afterCommit } from '../../../../../lib/index.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { Gate } from '../../../../support/gate.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { MongodbReplicaSet } from '../../../../support/servers/mongodb-replica-set.js';
import { type Stock, useFencing } from './fencing.fixture.js';

const BAD_VALUE = 2;
const WRITE_CONFLICT = 112;
const WRITE_CONCERN_ERROR = { code: 64, errmsg: 'waiting for replication timed out', errInfo: { wtimeout: true } };
const CANNOT_COMMIT = { code: 'LOCK_USAGE', message: expect.stringContaining('cannot commit') };
const COMMIT_FAILED = { code: 'LOCK_USAGE', message: expect.stringContaining('commitTransaction() failed') };
const callFrom = {
  callback: (work: () => unknown) => work(),
  // Like the listener of an AbortSignal, this does not share the callback's async context.
  listener: AsyncResource.bind((work: () => unknown) => work()),
};
const fixture = useFencing(() => MongodbReplicaSet.start({ members: 1 }));
const warnings = captureWarnings();

function failOnce(command: string, failure: object): Promise<unknown> {
  const data = { failCommands: [command], ...failure };
  return fixture.db.admin().command({ configureFailPoint: 'failCommand', mode: { times: 1 }, data });
}

/** The driver refuses the values of Mongoose's copy of BSON if that has another major version. */
function copySessionId(session: ClientSession): object {
  return { id: new UUID(session.id!.id.toString('hex')) };
}

describe.each(['the driver', 'Mongoose'])('a callback that ends its transaction, with %s', (name) => {
  let stock: Collection<Stock>;
  const sessionIds: unknown[] = [];
  const sell = (session: ClientSession) => stock.updateOne({ _id: 'lamp' }, { $inc: { remaining: -1 } }, { session });

  /** Most callbacks here commit by hand, which only `strict: false` allows. */
  async function run(
    work: (session: ClientSession) => Promise<unknown>,
    locker = fixture.createLocker({ strict: false }),
  ): Promise<unknown> {
    const lease = await locker.acquire('sku:lamp');
    stock = fixture.stock;
    if (name === 'the driver') return await fencedTransaction(fixture.db, lease, work);
    const connection = await fixture.connectMongoose().asPromise();
    stock = (connection.db as unknown as Db).collection('stock');
    return await fencing.fencedTransaction(fencing.mongooseTransactions(connection), lease, work as never);
  }

  // A commit that a fail point rejects leaves its transaction open, which would block dropDatabase().
  afterEach(async () => {
    if (sessionIds.length > 0) await fixture.db.admin().command({ killSessions: sessionIds.splice(0) });
  });

  it.each([0, 1])('writes nothing after abortTransaction() and %i more writes', async (writes) => {
    const aborting = run(async (session) => {
      await sell(session);
      await session.abortTransaction();
      if (writes > 0) await sell(session);
      return 'declined';
    });
    // As with withTransaction(), the function of 'nestjs-locked/mongodb' lets a callback roll back and return.
    if (name === 'the driver') expect(await aborting).toBe('declined');
    else await expect(aborting).rejects.toMatchObject(CANNOT_COMMIT);
    expect(await fixture.remaining()).toBe(10);
  });

  it('refuses commitTransaction() after abortTransaction(), and runs no callback of afterCommit()', async () => {
    let hasRun = false;
    const committing = run(async (session) => {
      afterCommit(() => (hasRun = true));
      await session.abortTransaction();
      await sell(session);
      await session.commitTransaction();
    });
    await expect(committing).rejects.toMatchObject(CANNOT_COMMIT);
    expect([hasRun, await fixture.remaining()]).toEqual([false, 10]);
  });

  it('rethrows the error that follows abortTransaction()', async () => {
    const error = new Error('declined');
    await expect(run((session) => session.abortTransaction().then(() => Promise.reject(error)))).rejects.toBe(error);
  });

  it('warns about commitTransaction(), and returns the result', async () => {
    const result = await run(async (session) => {
      await sell(session);
      await session.commitTransaction();
      return (await stock.findOne({ _id: 'lamp' }, { session }))?.remaining;
    });
    expect([result, await fixture.remaining()]).toEqual([9, 9]);
    // Both clients share the call site, for which there is one warning.
    if (name === 'the driver')
      expect(warnings).toEqual([expect.stringContaining('committed a fenced transaction early')]);
  });

  it.each([
    { end: 'throws', from: 'callback' },
    { end: 'throws', from: 'listener' },
    { end: 'aborts', from: 'callback' },
    { end: 'returns', from: 'callback' },
  ] as const)(
    'ties afterCommit() to a second transaction that a $from starts, if the callback $end',
    async ({ end, from }) => {
      const isStored = end === 'returns';
      let hasRun = false;
      const restarting = run(async (session) => {
        await session.commitTransaction();
        callFrom[from](() => session.startTransaction());
        await sell(session);
        afterCommit(() => (hasRun = true));
        if (end === 'throws') throw new Error('declined');
        if (end === 'aborts') await session.abortTransaction();
      });
      const [{ status }] = await Promise.allSettled([restarting]);
      expect(status).toBe(isStored || (end === 'aborts' && name === 'the driver') ? 'fulfilled' : 'rejected');
      expect([hasRun, await fixture.remaining()]).toEqual([isStored, isStored ? 9 : 10]);
    },
  );

  it('neither restarts nor succeeds after a commit that failed', async () => {
    await failOnce('commitTransaction', { errorCode: BAD_VALUE });
    let hasRun = false;
    const restarting = run(async (session) => {
      sessionIds.push(copySessionId(session));
      await sell(session);
      afterCommit(() => (hasRun = true));
      await session.commitTransaction().catch(String);
      expect(() => session.startTransaction()).toThrow(expect.objectContaining(COMMIT_FAILED));
    });
    await expect(restarting).rejects.toMatchObject(COMMIT_FAILED);
    expect([hasRun, await fixture.remaining()]).toEqual([false, 10]);
  });

  it.each([
    { method: 'abortTransaction', from: 'callback' },
    { method: 'abortTransaction', from: 'listener' },
    { method: 'commitTransaction', from: 'callback' },
    { method: 'commitTransaction', from: 'listener' },
  ] as const)('waits for the unawaited $method() of a $from before the next run', async ({ method, from }) => {
    const announced: number[] = [];
    let ending: Promise<unknown> | undefined;
    let runs = 0;
    await run(async (session) => {
      const current = ++runs;
      afterCommit(() => announced.push(current));
      if (ending) {
        await ending;
        expect(session.inTransaction()).toBe(true);
        return await sell(session);
      }
      const conflict = await failOnce('find', { errorCode: WRITE_CONFLICT })
        .then(() => stock.findOne({}, { session }))
        .catch((error: unknown) => error);
      await sell(session);
      await failOnce(method, { blockConnection: true, blockTimeMS: 300 });
      ending = Promise.resolve(callFrom[from](() => session[method]()));
      throw conflict;
    });
    expect([announced, await fixture.remaining()]).toEqual([[2], method === 'abortTransaction' ? 9 : 8]);
  });

  it('rethrows the error that follows an unawaited abortTransaction(), which succeeds', async () => {
    const error = new Error('declined');
    let aborting: Promise<unknown> | undefined;
    const failing = run(async (session) => {
      await sell(session);
      aborting = session.abortTransaction().catch(String);
      throw error;
    });
    await expect(failing).rejects.toBe(error);
    expect([await aborting, await fixture.remaining()]).toEqual([undefined, 10]);
  });

  it('fails if an unawaited commitTransaction() fails', async () => {
    await failOnce('commitTransaction', { errorCode: BAD_VALUE });
    const committing = run(async (session) => {
      sessionIds.push(copySessionId(session));
      await sell(session);
      session.commitTransaction().catch(String);
    });
    await expect(committing).rejects.toMatchObject(COMMIT_FAILED);
    expect(await fixture.remaining()).toBe(10);
  });

  it('fails if the callback catches the errors of a commit and of the abort that follows it', async () => {
    await failOnce('commitTransaction', { writeConcernError: WRITE_CONCERN_ERROR });
    const committing = run(async (session) => {
      await sell(session);
      await session.commitTransaction().catch(() => session.abortTransaction().catch(String));
    });
    await expect(committing).rejects.toMatchObject(COMMIT_FAILED);
  });

  it('succeeds if the callback repeats an unconfirmed commit without awaiting it', async () => {
    await failOnce('commitTransaction', { writeConcernError: WRITE_CONCERN_ERROR });
    let hasRun = false;
    await run(async (session) => {
      await sell(session);
      afterCommit(() => (hasRun = true));
      void session.commitTransaction().catch(() => session.commitTransaction());
    });
    expect([hasRun, await fixture.remaining()]).toEqual([true, 9]);
  });

  it.each(['callback', 'listener'] as const)(
    'by default, rolls back if a %s commits and catches the error',
    async (from) => {
      const committing = run(async (session) => {
        await sell(session);
        await callFrom[from](() => session.commitTransaction().catch(String));
      }, fixture.createLocker());
      await expect(committing).rejects.toMatchObject(refusalOf('fencing-early-commit'));
      expect(await fixture.remaining()).toBe(10);
    },
  );

  it('refuses an operation that follows the abort, before the session has ended', async () => {
    let late: Promise<unknown> | undefined;
    const failing = run(async (session) => {
      let resume = (): void => undefined;
      late = new Promise<void>((resolve) => (resume = resolve)).then(() => sell(session)).catch(String);
      const endSession = session.endSession.bind(session);
      session.endSession = async () => {
        resume();
        await late;
        await endSession();
      };
      await sell(session);
      throw new Error('declined');
    });
    await expect(failing).rejects.toThrow('declined');
    expect(await late).toMatch(/after its transaction had ended/);
    expect(await fixture.remaining()).toBe(10);
  });

  it('commits once if a late write comes before the driver repeats an unconfirmed commit', async () => {
    await failOnce('commitTransaction', { writeConcernError: WRITE_CONCERN_ERROR });
    const gate = new Gate();
    let late: Promise<unknown> | undefined;
    await run(async (session) => {
      await sell(session);
      if (late) return;
      late = gate.pass().then(() => sell(session).catch(String));
      const commit = session.commitTransaction.bind(session);
      session.commitTransaction = async () => {
        try {
          await commit();
        } finally {
          gate.open();
          await late;
        }
      };
    });
    expect([await late, await fixture.remaining()]).toEqual([
      expect.stringContaining('after its transaction had ended'),
      9,
    ]);
  });

  it.each([0, 1])('stops running a callback that catches a duplicate key and writes %i more times', async (writes) => {
    let runs = 0;
    const swallowing = run(async (session) => {
      if (++runs > 10) throw new Error('The callback ran too often.');
      await sell(session);
      await stock.insertOne({ _id: 'lamp', remaining: 0 }, { session }).catch(() => undefined);
      if (writes > 0) await sell(session);
    });
    await expect(swallowing).rejects.toMatchObject(CANNOT_COMMIT);
    expect([runs, await fixture.remaining()]).toEqual([10, 10]);
  });
});

describe('a session that ends during the callback', () => {
  async function sellAnd(
    end: (session: ClientSession, client: MongoClient) => unknown,
    locker = fixture.createLocker(),
  ): Promise<unknown> {
    const lease = await locker.acquire('sku:lamp');
    const client = (await fixture.connectMongoose().asPromise()).getClient();
    const db = client.db(fixture.db.databaseName);
    return await fencedTransaction(db, lease, async (session) => {
      await db.collection<Stock>('stock').updateOne({ _id: 'lamp' }, { $inc: { remaining: -1 } }, { session });
      await end(session, client);
      return 'returned';
    });
  }

  it.each<[string, Parameters<typeof sellAnd>[0]]>([
    ['the client closes', (_, client) => callFrom.listener(() => client.close())],
    ['the callback ends it without waiting', (session) => void session.endSession()],
  ])('fails the call if %s', async (_, end) => {
    await expect(sellAnd(end)).rejects.toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringContaining('session ended'),
    });
    expect(await fixture.remaining()).toBe(10);
  });

  it('returns the result if an unawaited commit overtakes the abort', async () => {
    await failOnce('abortTransaction', { errorCode: BAD_VALUE, blockConnection: true, blockTimeMS: 300 });
    const result = await sellAnd(
      (session) => Promise.all([session.commitTransaction(), session.endSession()]),
      fixture.createLocker({ strict: false }),
    );
    expect([result, await fixture.remaining()]).toEqual(['returned', 9]);
  });

  it('returns the result if the callback has aborted first', async () => {
    const result = await sellAnd((session) => session.abortTransaction().then(() => session.endSession()));
    expect([result, await fixture.remaining()]).toEqual(['returned', 10]);
  });
});
