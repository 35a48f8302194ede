// Runs scenarios with default options in a process without a listener for unhandled rejections, unlike that of Jest.
import 'reflect-metadata';
import { setImmediate } from 'node:timers/promises';
import { Locker, memory } from 'nestjs-locked';
import * as fencing from 'nestjs-locked/fencing';
import * as typeorm from 'nestjs-locked/typeorm';
import pg from 'pg';

const [scenario, url] = process.argv.slice(2);
const WRITE = 'UPDATE accounts SET balance = 0 WHERE id = 1';

const locker = new Locker(memory({ singleProcess: true }));
const pool = fencing.joinTransactions(new pg.Pool({ connectionString: url, allowExitOnIdle: true }));
const run = (work) =>
  locker.using('a', (lease) => fencing.fencedTransaction(fencing.pgTransactions(pool), lease, work));

process.on('warning', ({ id }) => console.log(`warning: ${id}`));

/** Starts a task in a call that fails, and waits for the task without handling its error. */
async function failBeside(task, transact = run) {
  let onEnd;
  const ended = new Promise((resolve) => (onEnd = resolve));
  const call = transact((tx) => {
    void task(tx, call.catch(String)).then(
      () => onEnd('resolved'),
      (error) => {
        onEnd('rejected');
        throw error;
      },
    );
    throw new Error('unauthorized');
  });
  console.log(`call: ${await call.catch(({ message }) => message)}`);
  console.log(`task: ${await ended}`);
}

/** Is refused, because the inner lock would be released before COMMIT. */
const writeUnderInnerLock = () => locker.using('inner', () => pool.query(WRITE));

/** Runs `work` in a transaction of MikroORM, which the application has not registered. */
async function inUnfencedTransaction(work) {
  const { Locked, LockModule } = await import('nestjs-locked');
  const { NestFactory } = await import('@nestjs/core');
  const { MikroORM } = await import('@mikro-orm/postgresql');
  const orm = await MikroORM.init({ clientUrl: url, entities: [], discovery: { warnWhenNoEntities: false } });

  class Shop {
    async sell() {
      await pool.query(WRITE);
    }
  }

  const descriptor = Object.getOwnPropertyDescriptor(Shop.prototype, 'sell');
  Object.defineProperty(Shop.prototype, 'sell', Reflect.decorate([Locked('a')], Shop.prototype, 'sell', descriptor));
  const imports = [LockModule.forRoot({ backend: memory({ singleProcess: true }) })];
  const providers = [Shop, { provide: 'em', useValue: orm.em }];
  const app = await NestFactory.createApplicationContext({ module: class {}, imports, providers }, { logger: false });
  await orm.em.transactional(() => work(app.get(Shop)));
  await Promise.all([app.close(), orm.close()]);
}

const SCENARIOS = {
  'a running write': () => failBeside(() => pool.query(WRITE)),
  'a later write': () => failBeside((_, ended) => ended.then(() => pool.query(WRITE))),
  'a later write on the transaction': () => failBeside((tx, ended) => ended.then(() => tx.query(WRITE))),

  async 'a later write whose error the client wraps'() {
    const db = (await import('drizzle-orm/node-postgres')).drizzle({ client: pool });
    await failBeside((_, ended) => ended.then(() => db.execute(WRITE)));
  },

  async 'a running save()'() {
    const { DataSource, EntitySchema } = await import('typeorm');
    const columns = { id: { type: 'int', primary: true }, balance: { type: 'int' } };
    const Account = new EntitySchema({ name: 'accounts', columns });
    const dataSource = await new DataSource({ type: 'postgres', url, entities: [Account] }).initialize();
    const transact = (work) =>
      locker.using('a', (lease) => typeorm.fencedTransaction(dataSource, lease, { joinRepositories: true }, work));
    await failBeside(() => dataSource.manager.save(Account, { id: 1, balance: 0 }), transact);
    await dataSource.destroy();
  },

  async 'a refusal that also fails the call'() {
    let task;
    const call = run(async () => {
      task = writeUnderInnerLock();
      await task.catch(String);
    });
    console.log(`call: ${await call.catch(({ code }) => code)}`);
    void task.then(String);
  },

  'a lock in an unfenced transaction': () => inUnfencedTransaction((shop) => void shop.sell()),
  'an awaited lock in an unfenced transaction': () => inUnfencedTransaction((shop) => shop.sell()),

  'its own refusal': () => run(writeUnderInnerLock),
  'a refusal that it has caught': () => run(() => writeUnderInnerLock().catch(String)),
  'an error that wraps a refusal': () =>
    run(() => writeUnderInnerLock().catch((cause) => Promise.reject(new Error('wrapped', { cause })))),

  async 'another error of a task'() {
    await SCENARIOS['a later write']();
    await failBeside(() => Promise.reject(new Error('another failure')));
  },
};

// Node reports the error of a top-level `await` without asking the listeners.
void SCENARIOS[scenario]().then(async () => {
  await setImmediate();
  console.log('The process lives');
});
