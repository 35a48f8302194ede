// Runs one program in one kind of transaction, and records everything that the application could notice.
import { AsyncResource } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';

/** The IDs of connections, transactions and savepoints, which differ between any two runs. */
const IDS = /conn[:=] ?\d+|trx\d+|[\da-f]{8}[-_][\da-f_-]{27}|(txnNumber:?|Transaction) \d+/g;

export function describeError(error) {
  if (!(error instanceof Error)) return { thrown: error };
  // TypeORM has two classes for this error: one for a transaction's manager, and one for the injected manager.
  if (/^QueryRunner(Provider)?AlreadyReleasedError$/.test(error.name)) return { error: 'released query runner' };
  const { code, outcome, message } = error;
  return { error: error.constructor.name, code, outcome, message: message.replace(IDS, '<id>') };
}

async function collectGarbage() {
  // A WeakRef keeps its target until the current task has ended.
  await setImmediate();
  globalThis.gc();
}

const STEPS = {
  insert: ({ db, nextId }, tx) => db.insert(tx, `entry ${nextId()}`).then(() => 'done'),
  update: ({ db, nextId }, tx) => db.update(tx, nextId()),
  /** Creates an account with two orders. */
  create: ({ db, nextId }, tx) => db.create(tx, { id: nextId(), balance: 5 }, [{ id: nextId() }, { id: nextId() }]),
  /** Loads the accounts with their orders. */
  load: ({ db }, tx) => db.load(tx),
  async parallel(run, tx) {
    const branches = [STEPS.insert(run, tx), STEPS.update(run, tx), STEPS.insert(run, tx)];
    await Promise.allSettled(branches);
    return await Promise.all(branches);
  },
  isolation: ({ db }, tx) => db.readIsolation(tx),
  setVariable: ({ db }, tx) => db.setVariable?.(tx),
  // If this error is caught, MongoDB's driver runs the callback again, for up to two minutes.
  duplicate: ({ db, attempts }, tx) => (attempts === 1 ? db.fail(tx) : undefined),
  invalid: ({ db }, tx) => db.sendInvalid(tx),
  throw: () => Promise.reject(new RangeError('out of stock')),
  throwString: () => Promise.reject('out of stock'),
  collect: collectGarbage,
  async close(run) {
    run.closing ??= run.close().then(() => 'closed', describeError);
    await (run.db.drainsOnClose ? setImmediate() : run.closing);
    return 'requested';
  },
};

async function runSteps(run, tx, steps) {
  for (const step of steps) {
    if (step.try) {
      await runSteps(run, tx, step.try).catch((error) => run.log.push({ caught: describeError(error) }));
    } else if (step.nest) {
      const work = (inner) => runSteps(run, run.injected ?? inner, step.nest).then(() => 'inner result');
      try {
        run.log.push({ nest: await run.db.savepoint(tx, work) });
      } catch (error) {
        run.nestFailedAt ??= run.log.length;
        throw error;
      }
    } else {
      run.log.push({ [step]: await STEPS[step](run, tx) });
    }
  }
}

/** Starts the call in the asynchronous context of an earlier transaction, once that has ended and been collected. */
async function startFromTimer({ db, transaction }, call, prepare) {
  let timer;
  await transaction(async (tx) => {
    await db.read(tx);
    timer = AsyncResource.bind(call);
  });
  await prepare?.();
  await collectGarbage();
  return await timer();
}

const STARTS = {
  directly: (_, call) => call(),
  'from a timer': startFromTimer,
  'from a timer, stale': (side, call) => startFromTimer(side, call, side.db.raiseFence),
};

/** @param side An open client, and the `transaction` function to run the program in. */
export async function observe(side, { start = 'directly', steps }) {
  const { db } = side;
  let id = 10;
  // As at shutdown, the client is closed from outside the call.
  const run = { ...side, log: [], attempts: 0, nextId: () => id++, close: AsyncResource.bind(db.close) };
  const result = {};
  let thrown;
  async function work(tx) {
    // A refused call must leave the same state as a transaction whose callback throws at once.
    if (start.endsWith('stale')) throw new Error('stale');
    run.attempts++;
    // Every program writes, so the rows show whether it has committed.
    await runSteps(run, tx, ['insert', ...steps]).catch((error) => Promise.reject((thrown = error)));
    return result;
  }
  const call = () =>
    side.transaction(work, steps).then(
      (value) => ({ returned: value === result ? 'the result' : String(value) }),
      (error) => ({ ...describeError(error), isFromCallback: error === thrown }),
    );

  await db.reset();
  const outcome = await STARTS[start](side, call);
  const closed = await run.closing;
  const rows = await db.readRows();
  const documents = db.describeDocuments?.();
  const pool = await (closed ? db.describeClosedPool() : db.describePool());
  const text = JSON.stringify(
    { outcome, log: run.log, nestFailedAt: run.nestFailedAt, closed, rows, documents, pool },
    (_, value) => (typeof value === 'bigint' ? `${value}n` : value),
  );
  return JSON.parse(text);
}
