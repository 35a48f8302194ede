import type { ClientSession, Collection, Db } from 'mongodb';
import * as fencing from '../../../../lib/fencing/index.js';
import { fencedTransaction } from '../../../../lib/fencing/clients/mongodb/fenced.transaction.js';
import { afterCommit } from '../../../../lib/index.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { Gate } from '../../nest/gate.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { type Stock, useFencing } from './fencing.fixture.js';

const CANNOT_COMMIT = { code: 'LOCK_USAGE', message: expect.stringContaining('cannot commit') };
const fixture = useFencing(() => MongodbReplicaSet.start({ members: 1 }));
const warnings = captureWarnings();

describe.each(['the driver', 'Mongoose'])('a callback that ends its transaction, with %s', (name) => {
  let stock: Collection<Stock>;
  const sell = (session: ClientSession) => stock.updateOne({ _id: 'lamp' }, { $inc: { remaining: -1 } }, { session });

  async function run(work: (session: ClientSession) => Promise<unknown>, strict = false): Promise<unknown> {
    const lease = await fixture.createLocker({ strict }).acquire('sku:lamp');
    stock = fixture.stock;
    if (name === 'the driver') return await fencedTransaction(fixture.db, lease, work);
    const connection = await fixture.connectMongoose().asPromise();
    stock = (connection.db as unknown as Db).collection('stock');
    return await fencing.fencedTransaction(fencing.mongooseTransactions(connection), lease, work as never);
  }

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

  it('refuses commitTransaction() with strict, and rolls back although the error is caught', async () => {
    const committing = run((session) => sell(session).then(() => session.commitTransaction().catch(String)), true);
    await expect(committing).rejects.toMatchObject(refusalOf('fencing-early-commit'));
    expect(await fixture.remaining()).toBe(10);
  });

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
    expect(await late).toMatch(/Unable to acquire server session/);
    expect(await fixture.remaining()).toBe(10);
  });

  it('commits once if a late write comes before the driver repeats an unconfirmed commit', async () => {
    const writeConcernError = { code: 64, errmsg: 'waiting for replication timed out', errInfo: { wtimeout: true } };
    const data = { failCommands: ['commitTransaction'], writeConcernError };
    await fixture.db.admin().command({ configureFailPoint: 'failCommand', mode: { times: 1 }, data });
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
    expect([await late, await fixture.remaining()]).toEqual([expect.stringContaining('Unable to acquire'), 9]);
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
