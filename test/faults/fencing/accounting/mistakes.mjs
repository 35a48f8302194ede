// What a method can do wrong. `needs` names the step that the database must support.
import { once } from 'node:events';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { currentLease, detached } from 'nestjs-locked';

export const SHORT_LEASE_MS = 1_000;

const ignore = () => undefined;

function createSignal() {
  let resolve;
  return { promise: new Promise((done) => (resolve = done)), resolve };
}

/** Runs a step whose error the method may swallow. */
async function attempt(call, step) {
  const swallows = call.pick([true, true, false]);
  try {
    await step();
  } catch (error) {
    if (!swallows) throw error;
  }
}

/** Leaves a few reads running, followed by `lastStep`, so that it comes before, during or after the commit. */
function leaveChain(call, lastStep) {
  const { db, events } = call.ledger;
  const kept = db.current();
  const getTx = call.pick([() => kept, () => kept, () => db.current()]);
  const reads = call.pick([0, 1, 1, 1, 2, 3, 6]);
  const pause = call.pick([ignore, ignore, ignore, setImmediate, () => sleep(5)]);
  const start = () =>
    call.leave(async () => {
      for (let i = 0; i < reads; i++) await db.read(getTx());
      await pause();
      await lastStep(getTx());
    });
  if (call.pick([true, false])) start();
  else events.emit('event', start);
}

async function readSeveralTimes(call, db) {
  for (let reads = call.pick([0, 1, 5]); reads > 0; reads--) await db.read(db.current());
}

async function endManually(call, tx) {
  const { controls } = call.ledger.db;
  await attempt(call, () => call.pick(controls)(tx));
  await attempt(call, () => call.write(tx));
  await attempt(call, () => call.pick(controls)(tx));
}

const MISTAKES = {
  'a database error': { make: (call, db) => attempt(call, () => db.fail(db.current())) },
  'an error of its own': { make: () => Promise.reject(new Error('out of stock')) },
  'a late write': { weight: 12, make: (call) => leaveChain(call, (tx) => call.write(tx)) },
  'a late failure': { weight: 12, make: (call, db) => leaveChain(call, (tx) => db.fail(tx)) },
  'a series of late failures': {
    weight: 8,
    make: (call, db) =>
      leaveChain(call, async (tx) => {
        for (let i = 0; i < 8; i++) await Promise.allSettled([db.fail(tx)]);
      }),
  },
  'a savepoint that outlives it': {
    needs: 'savepoint',
    // Such a call keeps its connection for a whole lease length.
    method: (db) => (db.waitsForNested ? 'shortLease' : undefined),
    async make(call, db) {
      const [entered, resumed] = [createSignal(), createSignal()];
      const inSavepoint = async (tx) => {
        entered.resolve();
        await resumed.promise;
        await call.write(tx);
      };
      call.leave(() => db.savepoint(db.current(), inSavepoint).finally(entered.resolve));
      call.afterwards = resumed.resolve;
      await entered.promise;
    },
  },
  'late transaction control': { make: (call) => leaveChain(call, (tx) => endManually(call, tx)) },
  'transaction control': { weight: 12, make: (call, db) => endManually(call, db.current()) },
  'a savepoint': {
    needs: 'savepoint',
    async make(call, db) {
      const isUndone = call.pick([true, false]);
      const inSavepoint = async (tx) => {
        await call.write(tx, { isUndone });
        if (isUndone) await db.fail(tx);
      };
      await attempt(call, () => db.savepoint(db.current(), inSavepoint));
    },
  },
  'a savepoint beside other work': {
    needs: 'injected',
    weight: 12,
    async make(call, db) {
      const nest = (isUndone) =>
        db.savepoint(db.current(), async (tx) => {
          await call.write(call.pick([tx, db.current()]), { isUndone });
          if (isUndone) throw new Error('out of stock');
        });
      const other = call.pick([() => nest(false), () => call.write()]);
      const pause = call.pick([ignore, setImmediate, () => sleep(2), () => sleep(20)]);
      await Promise.allSettled([nest(true), Promise.resolve(pause()).then(other)]);
    },
  },
  'a deadlock': {
    needs: 'prepareDeadlock',
    async make(call, db) {
      const { deadlock, ended } = await db.prepareDeadlock(db.current(), call.id);
      call.leave(() => ended);
      const how = call.pick(['awaited', 'with a queued write', 'late', 'late']);
      if (how === 'late') return leaveChain(call, deadlock);
      const steps = () => [deadlock(db.current()), ...(how === 'awaited' ? [] : [call.write()])];
      await attempt(call, () => Promise.all(steps()));
    },
  },
  'a lost connection': {
    weight: 2,
    async make(call, db) {
      await db.disconnect(db.current());
      await attempt(call, () => call.write());
    },
  },
  'an idle transaction': {
    weight: 1,
    method: () => 'shortLease',
    async make(call) {
      await sleep(SHORT_LEASE_MS + 300);
      await attempt(call, () => call.write());
    },
  },
  'a lost lease': {
    weight: 1,
    method: () => 'shortHold',
    async make() {
      const { signal } = currentLease();
      if (!signal.aborted) await once(signal, 'abort');
    },
  },
  'a nested call': {
    async make(call) {
      const keys = call.pick([call.keys, `nested:${call.id}`]);
      const method = call.pick(['lockOnly', 'fenced']);
      await attempt(call, () => call.ledger.service[method](keys, () => call.write()));
    },
  },
  'half a transfer': {
    weight: 8,
    async make(call, db) {
      const debit = () => call.book(-10, () => readSeveralTimes(call, db));
      const credit = () => call.book(10, () => Promise.reject(new Error('account closed')));
      const orders = [
        () => debit().then(credit),
        () => Promise.all([debit(), credit()]),
        () => Promise.all([credit(), debit()]),
      ];
      await attempt(call, call.pick(orders));
    },
  },
  'a joined call that it does not wait for': {
    weight: 8,
    async make(call, db) {
      await call.book(-10);
      call.leave(() => call.book(10, () => readSeveralTimes(call, db)));
    },
  },
  'a call that it does not wait for': {
    weight: 8,
    async make(call, db) {
      const inner = call.createInner();
      inner.keys = call.pick([call.keys, inner.keys]);
      const start = () => call.leave(() => inner.run());
      if (call.pick([true, false])) detached(start);
      else call.ledger.events.emit('event', start);
      await readSeveralTimes(call, db);
    },
  },
};

export function listMistakes(db) {
  return Object.entries(MISTAKES)
    .filter(([, { needs }]) => needs === undefined || needs in db)
    .map(([name, { weight = 4, method, make }]) => ({
      name,
      weight,
      method: method?.(db),
      make: (call) => make(call, db),
    }));
}
