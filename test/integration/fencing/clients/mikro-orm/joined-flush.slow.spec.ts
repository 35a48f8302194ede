import type { EntityManager } from '@mikro-orm/postgresql';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { type Run, startApplication } from '../../../../support/fencing/mikro-orm/application.fixture.js';
import { importDriver, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { defineEntities, type Entities, TABLES } from './joined-flush.entities.js';

const bank = useBank('postgres', TABLES);

describe.each(MAJOR_VERSIONS)('a joined method of MikroORM %s', (version) => {
  let entities: Entities;
  let em: EntityManager;
  let run: Run;
  let close: () => Promise<void>;

  async function read(sql: string): Promise<unknown> {
    const [row = {}] = await em.execute<Record<string, unknown>[]>(sql);
    return Object.values(row)[0];
  }

  const readBalance = () => read('SELECT balance FROM accounts WHERE id = 1');
  const loadAccount = (id: number) => em.findOneOrFail(entities.Account, id);
  const withdraw = () => run(async () => (await loadAccount(1)).balance--);

  /** Returns the balance in the database after a joined method, whose caller has first run `prepare`. */
  const readBalanceAfter = (prepare: () => unknown) =>
    run(async () => {
      await prepare();
      await withdraw();
      return await readBalance();
    });

  beforeAll(async () => {
    const driver = await importDriver(version);
    entities = defineEntities(driver);
    const orm = await driver.MikroORM.init({ clientUrl: bank.url, entities: Object.values(entities) });
    em = orm.em;
    ({ run, close } = await startApplication(orm, { reentrant: true }));
  }, 120_000);

  afterAll(() => close());

  it('flushes with a change and then SQL', async () => {
    const balance = await run(async () => {
      await withdraw();
      await run(() => em.execute('UPDATE accounts SET balance = balance + 5 WHERE id = 1'));
      await em.flush();
      return await readBalance();
    });

    expect(balance).toBe(104);
  });

  it('flushes with a new entity', async () => {
    await run(async () => {
      const line = await run(() => em.create(entities.Line, { text: 'new' }));
      expect(typeof line.id).toBe('number');
    });
  });

  it('flushes with a complete embeddable', async () => {
    await run(async () => {
      const parcel = await run(() => em.create(entities.Parcel, { address: { text: 'new' } }));
      expect(typeof parcel.id).toBe('number');
    });
  });

  it('flushes with a savepoint', async () => {
    expect(await run(() => em.transactional(() => withdraw().then(readBalance)))).toBe(99);
  });

  it('flushes with a caller that has only read', async () => {
    expect(await readBalanceAfter(() => loadAccount(2))).toBe(99);
  });

  it('does not flush with a caller with a change', async () => {
    expect(await readBalanceAfter(async () => (await loadAccount(2)).balance++)).toBe(100);
  });

  it('does not flush with a caller with a new entity', async () => {
    expect(await readBalanceAfter(() => em.create(entities.Line, { text: 'new' }))).toBe(100);
  });

  it('does not flush with a caller with a removal', async () => {
    expect(await readBalanceAfter(async () => em.remove(await loadAccount(2)))).toBe(100);
  });

  it('does not flush with an incomplete entity', async () => {
    await run(async () => {
      const line = await run(() => em.create(entities.Line, {}));
      line.text = 'later';
    });

    expect(await read('SELECT text FROM lines')).toBe('later');
  });

  it('does not flush with an incomplete entity behind a relation', async () => {
    await run(async () => {
      const line = await run(() =>
        em.create(entities.Line, { text: 'new', note: em.create(entities.Note, {}, { persist: false }) }),
      );
      line.note!.text = 'later';
    });

    expect(await read('SELECT text FROM notes')).toBe('later');
  });

  it('does not flush with an incomplete embeddable', async () => {
    await run(async () => {
      const parcel = await run(() => em.create(entities.Parcel, { address: {} }));
      parcel.address.text = 'later';
    });

    expect(await read('SELECT text FROM parcels')).toBe('later');
  });

  it('does not flush with a missing lazy value', async () => {
    await run(async () => {
      const lazy = await run(() => em.create(entities.Lazy, {}));
      lazy.text!.set('later');
    });

    expect(await read('SELECT text FROM lazies')).toBe('later');
  });

  it('does not flush with a required value that is set to null', async () => {
    await run(async () => {
      const account: { balance: number | null } = await run(async () =>
        Object.assign(await loadAccount(1), { balance: null }),
      );
      account.balance = 7;
    });

    expect(await readBalance()).toBe(7);
  });

  it('does not flush with a hook before the insert', async () => {
    const text = await run(async () => {
      const secret = await run(() => em.create(entities.Secret, {}));
      secret.text = 'password';
      await em.flush();
      return await read('SELECT text FROM secrets');
    });

    expect(text).toBe('hash of password');
  });

  it('does not flush with an orphan', async () => {
    const orphans = await run(async () => {
      const note = em.create(entities.Note, { text: 'old', lines: [{ text: 'orphan' }] });
      await em.flush();
      await run(() => note.lines.remove(note.lines[0]!));
      return await read("SELECT count(*)::int FROM lines WHERE text = 'orphan'");
    });

    expect(orphans).toBe(1);
  });

  it('does not flush with a call from a hook', async () => {
    await run(async () => {
      let isFirst = true;
      em.getEventManager().registerSubscriber({
        async afterCreate() {
          if (!isFirst) return;
          isFirst = false;
          await run(() => 0);
        },
      });
      em.create(entities.Line, { text: 'new' });
      await em.flush();
    });

    expect(await read('SELECT text FROM lines')).toBe('new');
  });
});
