import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Collection, Db, type MongoClientOptions } from 'mongodb';
import { Mongoose } from 'mongoose';
import { compareAndSwapBackend } from '../../../../lib/backends/compare-and-swap/index.js';
import { parseLockRecord } from '../../../../lib/backends/compare-and-swap/lock.record.js';
import { LockShutdownError } from '../../../../lib/core/index.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { MongodbServer } from '../../../support/servers/mongodb-server.js';
import { expectGrant } from '../../../unit/backends/compare-and-swap/fixtures.js';
import {
  afterNextBatch,
  creation,
  interceptBatch,
  LONE_REQUESTS,
  outcomesOf,
  successorOf,
  times,
  useBatchServer,
  type WatchedAdapter,
} from './bulk-update.fixture.js';

jest.setTimeout(60_000);

describe('batches on a standalone server, with the least privileges', () => {
  describeBatches(
    useBatchServer(() => MongodbServer.start()),
    { w: 1, j: true },
  );
});

describe('batches on a replica set', () => {
  const fixture = useBatchServer(async () => {
    const replicaSet = await MongodbReplicaSet.start({ members: 1 });
    return { url: replicaSet.url, adminUrl: replicaSet.url, stop: () => replicaSet.stop() };
  });
  describeBatches(fixture, { w: 'majority', j: true });

  it('renews the other leases while a transaction blocks one document, and then keeps it out of batches', async () => {
    const watched = await fixture.watch();
    const backend = fixture.closeLater(compareAndSwapBackend(watched.adapter));
    backend.setOperationTimeout?.(8_000);
    const grant = (key: string) => expectGrant(backend, { key, leaseMs: 60_000 });
    const blocked = await fixture.store(creation('lock:blocked'));
    const others = await Promise.all(times(5, (index) => grant(`free:${index}`)));
    const session = fixture.documents().db.client.startSession();
    session.startTransaction();
    await fixture.documents().updateOne({ _id: 'lock:blocked' }, { $inc: { reads: 1 } }, { session });

    const blockedRenewals: Promise<unknown>[] = [];
    for (const isFirstRound of [true, false]) {
      watched.takeCommands();
      const renewAll = () => {
        blockedRenewals.push(Promise.allSettled([watched.renew(successorOf(blocked))]));
        return others.map((hold) => hold.renew!(60_000));
      };
      const deadlines = await watched.underLoad(renewAll, (id) => watched.renew(creation(id)));
      expect(deadlines).not.toContain(false);
      const batches = JSON.stringify(watched.commands.map(({ command }) => command['updates'] as unknown));
      expect(batches).toContain('lock:free:0');
      expect(batches.includes('lock:blocked')).toBe(isFirstRound);
    }
    await session.endSession();
    await Promise.all(blockedRenewals);
  });
});

function describeBatches(fixture: ReturnType<typeof useBatchServer>, writeConcern: object): void {
  const { store, documents, failCommand } = fixture;
  let watched: WatchedAdapter;

  beforeEach(async () => {
    watched = await fixture.watch();
  });

  describe('commands', () => {
    it('sends each request alone while few are in flight', async () => {
      await Promise.all(times(LONE_REQUESTS, () => watched.adapter.swap(creation())));
      expect(watched.takeCommands()).toEqual(times(LONE_REQUESTS, () => 'findAndModify'));
    });

    it('applies 400 swaps with two commands, and sends a lone swap after them alone', async () => {
      const results = await watched.swapUnderLoad(times(400, () => creation()));
      expect(results).toEqual(times(400, () => ({ outcome: 'applied' })));
      await watched.adapter.swap(creation());
      expect(watched.takeCommands()).toEqual(['update', 'update', 'findAndModify']);
    });

    it('sends three full batches at once, and the others later', async () => {
      const command = jest.spyOn(Db.prototype, 'command');
      const countBatches = () => command.mock.calls.filter(([sent]) => 'update' in sent).length;
      const swapping = watched.swapUnderLoad(times(1_000, () => creation()));
      await setImmediate();
      const sentAtOnce = countBatches();

      expect(await swapping).toEqual(times(1_000, () => ({ outcome: 'applied' })));
      expect([sentAtOnce, countBatches()]).toEqual([3, 5]);
    });

    it('fits a full batch of the largest records into a command and a reply', async () => {
      const requests = times(200, (index) => ({ ...creation(`lock:${index}`.padEnd(517)), text: 'x'.repeat(65_536) }));
      await watched.swapUnderLoad(requests);
      await watched.readUnderLoad(requests);
      expect(watched.takeCommands()).toEqual(['update', 'update', 'find']);
    });

    it.each(['mark', 'wait'])('never batches %s records', async (kind) => {
      const requests = times(3, (index) => creation(`${kind}:${index}`));
      await watched.swapUnderLoad(requests);
      await watched.readUnderLoad(requests);
      expect(watched.takeCommands()).toEqual(times(6, () => 'findAndModify'));
    });

    it('keeps a record out of batches after a conflict', async () => {
      const first = await store();
      await store(successorOf(first));
      await watched.adapter.swap(successorOf(first));
      await watched.swapUnderLoad([successorOf(first), creation(), creation()]);
      expect(watched.takeCommands().sort()).toEqual(['findAndModify', 'findAndModify', 'update']);
    });

    it('still batches renewals after a conflict, but acquisitions only if there are many', async () => {
      const backend = fixture.closeLater(compareAndSwapBackend(watched.adapter));
      backend.setOperationTimeout?.(20_000);
      const grant = () => expectGrant(backend, { key: randomUUID(), leaseMs: 60_000 });
      const { id } = await store();
      const countBatches = async (send: () => Promise<unknown>[]): Promise<number> => {
        await watched.adapter.swap(creation(id));
        watched.takeCommands();
        await Promise.all(send());
        return watched.takeCommands().filter((name) => name === 'update').length;
      };
      const holds = await Promise.all(times(40, grant));

      expect(await countBatches(() => times(40, grant))).toBe(0);
      expect(await countBatches(() => holds.map((hold) => hold.renew!(60_000)))).toBe(1);
      expect(await countBatches(() => times(140, grant))).toBe(1);
    });

    it('sends a few renewals alone, however many other swaps are in flight', async () => {
      const renewals = times(20, () => creation());
      await watched.underLoad(() => [
        ...times(100, () => watched.adapter.swap(creation())),
        ...renewals.map((request) => watched.renew(request)),
      ]);
      expect(watched.takeCommands().sort()).toEqual([...times(20, () => 'findAndModify'), 'update']);
    });

    it('retries renewals alone while their batch may be waiting for a blocked document', async () => {
      const renewals = [await store(), await store()].map(successorOf);
      interceptBatch(async (send) => {
        await watched.renewUnderLoad(renewals);
        return await send();
      });
      await watched.renewUnderLoad(renewals);
      await watched.renewUnderLoad(renewals.map(successorOf));
      expect(watched.takeCommands().filter((name) => name === 'findAndModify')).toHaveLength(2);
    });

    it('retries at most one full batch of renewals alone, because more mean that the server stalls', async () => {
      const renewals = times(400, () => creation());
      interceptBatch(async (send) => {
        // By then, the second batch has been sent too.
        await setImmediate();
        await watched.renewUnderLoad(renewals);
        return await send();
      });
      await watched.renewUnderLoad(renewals);
      expect(watched.takeCommands().filter((name) => name === 'findAndModify')).toHaveLength(200);
    });

    it('does not treat a swap as a renewal if a release shares it', async () => {
      const backend = fixture.closeLater(compareAndSwapBackend(watched.adapter));
      const request = { key: randomUUID(), mode: 'shared', leaseMs: 60_000 } as const;
      const [kept, ended] = [await expectGrant(backend, request), await expectGrant(backend, request)];
      const swap = jest.spyOn(watched.adapter, 'swap');

      await Promise.all([kept.renew!(60_000), ended.release({ used: 1 })]);
      await kept.renew!(60_000);
      expect(swap.mock.calls.map(([{ isRenewal }]) => isRenewal)).toEqual([false, true]);
    });

    it('does not send an open batch after close()', async () => {
      await watched.underLoad(() => [
        ...times(2, () => expect(watched.adapter.swap(creation())).rejects.toThrow(LockShutdownError)),
        watched.adapter.close(),
      ]);
      expect(watched.takeCommands()).toEqual([]);
    });
  });

  describe('results', () => {
    it('stores the version, text and TTL of each swap, also if they look like expressions', async () => {
      const requests = [
        { ...successorOf(await store(creation('lock:$$NOW'))), text: '$version', ttlMs: 2 ** 34 },
        { ...successorOf(await store()), ttlMs: undefined },
        { ...creation(), text: '$$ROOT' },
        { ...creation(), ttlMs: undefined },
      ];
      await watched.swapUnderLoad(requests);
      expect(watched.takeCommands()).toEqual(['update']);

      for (const { id, version, text, ttlMs } of requests) {
        const document = (await documents().findOne({ _id: id }))!;
        expect(document).toMatchObject({ version, text });
        expect(document.purgeAt).toEqual(ttlMs && new Date(document.writtenAt.getTime() + ttlMs));
      }
    });

    it('tells conflicts from applied swaps with one find', async () => {
      const [existing, outdated] = [await store(), await store()];
      const latest = await store(successorOf(outdated));
      const ofMissingRecord = successorOf(creation());
      const requests = [creation(existing.id), successorOf(outdated), successorOf(await store()), ofMissingRecord];
      expect(await watched.swapUnderLoad(requests)).toMatchObject([
        { outcome: 'conflict', current: { version: existing.version } },
        { outcome: 'conflict', current: { version: latest.version } },
        { outcome: 'applied', writtenAt: expect.any(Number) },
        { outcome: 'unknown' },
      ]);
      expect(watched.takeCommands()).toEqual(['update', 'find']);
    });

    it('does not trust a document that another process wrote after the batch', async () => {
      const [overtaken, untouched] = [await store(), await store()];
      afterNextBatch(() => store(successorOf(overtaken)));
      const results = await watched.swapUnderLoad([creation(overtaken.id), creation(untouched.id)]);
      expect(outcomesOf(results)).toEqual(['unknown', 'conflict']);
    });

    it('repeats a read alone if another batch has followed it', async () => {
      const [overtaken, rival] = [await store(), await fixture.watch(fixture.connect({}))];
      const next = successorOf(overtaken);
      afterNextBatch(() => rival.swapUnderLoad([next, creation()]));
      const results = await watched.readUnderLoad([overtaken, creation()]);
      expect(results.map(({ record }) => record?.version)).toEqual([next.version, undefined]);
      expect(watched.takeCommands()).toEqual(['update', 'find', 'findAndModify']);
    });

    it.each(['new', 'existing'])('applies only one of two swaps of the same %s record', async (kind) => {
      const first = kind === 'new' ? creation() : successorOf(await store());
      const requests = [first, { ...first, version: randomUUID() }, creation()];
      const results = await watched.swapUnderLoad(requests);
      const { version } = (await documents().findOne({ _id: first.id }))!;
      const loser = results[version === first.version ? 1 : 0]!;
      expect(loser.outcome).not.toBe('applied');
      expect(watched.takeCommands()).toEqual(expect.arrayContaining(['update', 'findAndModify']));
    });

    it('does not move the time of a write if the command arrives twice', async () => {
      const requests = [creation(), successorOf(await store())];
      const readRecords = () => Promise.all(requests.map(async ({ id }) => (await fixture.other().read(id)).record));
      let afterFirstCopy: unknown;
      interceptBatch(async (send) => {
        await send();
        afterFirstCopy = await readRecords();
        return await send();
      });
      expect(outcomesOf(await watched.swapUnderLoad(requests))).toEqual(['applied', 'applied']);
      expect(await readRecords()).toEqual(afterFirstCopy);
    });

    it.each(['command', 'copy'])('keeps a newer write if a %s arrives late', async (kind) => {
      const first = await store();
      const late = successorOf(first);
      const newer = successorOf(kind === 'copy' ? late : first);
      interceptBatch(async (send) => {
        if (kind === 'copy') await send();
        await store(newer);
        return await send();
      });
      expect(outcomesOf(await watched.swapUnderLoad([late, creation()]))).toEqual(['conflict', 'applied']);
      expect(await documents().findOne({ _id: first.id })).toMatchObject({ version: newer.version });
    });

    it('does not shorten a stored lease with an estimate of when its batch was written', async () => {
      const backend = fixture.closeLater(compareAndSwapBackend(watched.adapter));
      backend.setOperationTimeout?.(20_000);
      const share = (key: string) => expectGrant(backend, { key, mode: 'shared', leaseMs: 60_000 });
      const readExpiry = async () => {
        const { text, writtenAt } = (await documents().findOne({ _id: 'lock:shared' }))!;
        return parseLockRecord(text, writtenAt.getTime()).holders[0]!.expiry.at;
      };
      await share('warm-up');
      watched.takeCommands();
      await failCommand({ times: 1 }, { failCommands: ['update'], blockConnection: true, blockTimeMS: 200 });
      await watched.underLoad(() => [share('shared'), share('other')]);
      expect(watched.takeCommands()).toEqual(['update']);

      const expiry = await readExpiry();
      await share('shared');
      expect(await readExpiry()).toBe(expiry);
    });
  });

  describe('errors', () => {
    it('gives no result after a write error, and reports the error only for its own record', async () => {
      const requests = [creation('lock:invalid'), creation()];
      await documents().db.command({ collMod: 'nestjs_locked', validator: { _id: { $ne: 'lock:invalid' } } });
      expect(outcomesOf(await watched.swapUnderLoad(requests))).toEqual(['unknown', 'unknown']);
      const [results] = await watched.underLoad(() => [
        Promise.allSettled(requests.map((request) => watched.adapter.swap(request))),
      ]);
      expect(results).toMatchObject([{ reason: { cause: { code: 121 } } }, { value: { outcome: 'applied' } }]);
    });

    it.each([64, 100])('gives no result after the write concern error %i (imitated by a fail point)', async (code) => {
      await failCommand('alwaysOn', { failCommands: ['update'], writeConcernError: { code, errmsg: 'imitated' } });
      expect(outcomesOf(await watched.swapUnderLoad([creation(), creation()]))).toEqual(['unknown', 'unknown']);
    });

    it('gives no result if the find fails (imitated by a fail point)', async () => {
      const requests = [creation((await store()).id), creation()];
      await failCommand('alwaysOn', { failCommands: ['find'], errorCode: 13 });
      expect(outcomesOf(await watched.swapUnderLoad(requests))).toEqual(['unknown', 'unknown']);
    });

    it('splits only one of many expired batches, unless they expire again (imitated by a fail point)', async () => {
      const requests = times(2, () => creation());
      await failCommand('alwaysOn', { failCommands: ['update'], errorCode: 50 });
      await watched.swapUnderLoad(times(200, () => creation()));
      for (const loneCount of [0, 0, 2]) {
        watched.takeCommands();
        await watched.swapUnderLoad(requests);
        expect(watched.takeCommands().filter((name) => name === 'findAndModify')).toHaveLength(loneCount);
      }
    });

    it('stops batching if the server lacks an operator (the reply is imitated)', async () => {
      interceptBatch(async (send) => ({ ...(await send()), writeErrors: [{ index: 0, code: 168 }] }));
      for (let round = 0; round < 2; round++) await watched.swapUnderLoad([creation(), creation()]);
      expect(watched.takeCommands()).toEqual(['update', 'findAndModify', 'findAndModify']);
    });

    it('confirms releases with a read if the reply to their batch is lost', async () => {
      const backend = fixture.closeLater(compareAndSwapBackend(watched.adapter));
      backend.setOperationTimeout?.(3_000);
      const holds = await Promise.all(times(3, () => expectGrant(backend, { key: randomUUID(), leaseMs: 60_000 })));
      let deliverReply!: () => void;
      interceptBatch(async (send) => {
        const reply = await send();
        await new Promise<void>((resolve) => (deliverReply = resolve));
        return reply;
      });

      const results = await watched.underLoad(() => holds.map((hold) => hold.release({ used: 1 })));
      deliverReply();
      expect(results).toEqual([true, true, true]);
    });

    it('keeps sending batches after a transient error (imitated by a fail point)', async () => {
      const requests = [creation(), creation()];
      await failCommand({ times: 1 }, { failCommands: ['update'], errorCode: 89 });
      expect(outcomesOf(await watched.swapUnderLoad(requests))).toEqual(['unknown', 'unknown']);
      expect(outcomesOf(await watched.swapUnderLoad(requests))).toEqual(['applied', 'applied']);
      expect(watched.takeCommands()).toEqual(['update', 'update']);
    });

    it.each([13, 59, 168])(
      'grants alone after a refusal with code %i (imitated by a fail point)',
      async (errorCode) => {
        const backend = fixture.closeLater(compareAndSwapBackend(watched.adapter));
        backend.setOperationTimeout?.(20_000);
        const grant = () => expectGrant(backend, { key: randomUUID() });
        await grant();
        await failCommand('alwaysOn', { failCommands: ['update'], errorCode });
        for (let round = 0; round < 2; round++) await watched.underLoad(() => times(3, grant));
        expect(watched.takeCommands().filter((name) => name === 'update')).toHaveLength(1);
      },
    );
  });

  describe("the application's client", () => {
    async function expectBatches(borrowed: WatchedAdapter): Promise<void> {
      const requests = [creation(), successorOf(await store())];
      expect(outcomesOf(await borrowed.swapUnderLoad(requests))).toEqual(['applied', 'applied']);
      const results = await borrowed.readUnderLoad(requests);
      expect(results).toMatchObject(requests.map(({ version }) => ({ record: { version } })));
      expect(borrowed.commands[0]?.command['writeConcern']).toEqual(writeConcern);
      expect(borrowed.takeCommands()).toEqual(['update', 'update', 'find']);
    }

    it.each<MongoClientOptions>([
      { serverApi: { version: '1', strict: true, deprecationErrors: true } },
      {
        writeConcern: { w: 0, journal: false },
        readPreference: 'secondaryPreferred',
        readConcernLevel: 'linearizable',
      },
      { raw: true, promoteValues: false },
      { useBigInt64: true, ignoreUndefined: true },
    ])('sends durable batches with %j', async (options) => {
      await expectBatches(await fixture.watch(fixture.connect(options)));
    });

    it('isolates the records of an expired batch if the client has timeoutMS (imitates driver 6)', async () => {
      jest.spyOn(Collection.prototype as { timeoutMS: unknown }, 'timeoutMS', 'get').mockReturnValue(30_000);
      let options: unknown;
      interceptBatch((_, given) => {
        options = given;
        return Promise.reject(Object.assign(new Error('Timed out'), { name: 'MongoOperationTimeoutError' }));
      });
      const requests = [creation(), creation()];
      for (let round = 0; round < 2; round++) await watched.swapUnderLoad(requests);
      expect(options).toMatchObject({ timeoutMS: 15_000 });
      expect(watched.takeCommands().filter((name) => name === 'findAndModify')).toHaveLength(2);
    });

    it('sends durable batches on a Mongoose connection', async () => {
      const connection = fixture.closeLater(new Mongoose().createConnection(fixture.url(), { monitorCommands: true }));
      await connection.asPromise();
      await expectBatches(await fixture.watch(connection.getClient(), { connection }));
    });
  });
}
