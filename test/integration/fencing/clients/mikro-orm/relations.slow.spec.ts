// Runs requests that use the relations of a returned entity, through `em.transactional()` and through a fenced
// transaction, with MikroORM's default options.
import type { EntityManager, EntityName, FilterQuery, MikroORM } from '@mikro-orm/postgresql';
import { fencedTransaction, mikroOrmTransactions } from 'nestjs-locked/fencing';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { type Driver, importDriver, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { Gate } from '../../../../support/gate.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { defineEntities, type Entities, READ_ROWS, RESET, TABLES } from './relations.entities.js';

type Run = <T>(work: () => Promise<T>) => Promise<T>;
type Scenario = (run: Run) => Promise<unknown>;

allowWarnings(/while locked calls of that request overlapped/);
const bank = useBank('postgres');

describe.each(MAJOR_VERSIONS)('like em.transactional() of MikroORM %s, a fenced transaction', (version) => {
  const locker = createLocker();
  let driver: Driver;
  let orm: MikroORM;
  let em: EntityManager;
  let Order: Entities['Order'];
  let Invoice: Entities['Invoice'];
  let Line: Entities['Line'];
  let Tag: Entities['Tag'];
  let Pet: Entities['Pet'];
  let Dog: Entities['Dog'];

  const runFenced: Run = (work) =>
    locker.using('key', (lease) => fencedTransaction(mikroOrmTransactions(em), lease, work));

  function load<T extends object>(entity: EntityName<T>, id: number, ...populate: NoInfer<keyof T>[]): Promise<T> {
    return em.findOneOrFail(entity, id as FilterQuery<T>, { populate: populate as never[] });
  }

  /** Returns the result of a request, and the rows after its next flush. */
  const observe = (scenario: Scenario, run: Run) =>
    driver.RequestContext.create(em, async () => {
      await em.execute(RESET);
      const result = JSON.stringify(await scenario(run));
      await em.flush();
      return { result, rows: await em.execute(READ_ROWS) };
    });

  async function expectSameOutcome(scenario: Scenario): Promise<void> {
    const expected = await observe(scenario, (work) => em.transactional(work));
    expect(await observe(scenario, runFenced)).toEqual(expected);
  }

  async function deleteInSavepoint(run: Run, end: () => unknown) {
    const { tags } = await load(Order, 1, 'tags');
    const deleteTag = async () =>
      await em
        .remove(await load(Tag, 1))
        .flush()
        .then(end);
    const outcome = await run(() => em.transactional(deleteTag, { clear: true }).catch(String));
    return { outcome, tags: tags.getIdentifiers() };
  }

  beforeAll(async () => {
    driver = await importDriver(version);
    const entities = defineEntities(driver, version);
    ({ Order, Invoice, Line, Tag, Pet, Dog } = entities);
    orm = await driver.MikroORM.init({ clientUrl: bank.adminUrl, entities: entities.schemas });
    em = orm.em;
    await em.execute(`DROP TABLE IF EXISTS ${TABLES.join()}; ${await orm.schema.getCreateSchemaSQL()}`);
  }, 120_000);

  afterAll(() => orm.close());

  it('stores a new one-to-one relation to a returned entity', async () => {
    await expectSameOutcome(async (run) => {
      await load(Order, 2);
      em.create(Invoice, { id: 2, order: await run(() => load(Order, 2)) });
    });
  });

  it('keeps a returned entity that is assigned to its one-to-one relation again', async () => {
    await expectSameOutcome(async (run) => {
      const order = await load(Order, 1, 'invoice');
      order.invoice = await run(() => load(Invoice, 1));
    });
  });

  it('keeps a returned entity that is passed to set() of its collection', async () => {
    await expectSameOutcome(async (run) => {
      await load(Line, 1);
      const line = await run(() => load(Line, 1));
      (await load(Order, 1, 'lines')).lines.set([line]);
    });
  });

  it('removes a returned entity from a collection that the method has not loaded', async () => {
    await expectSameOutcome(async (run) => {
      const { tags } = await load(Order, 1, 'tags');
      const tag = await run(() => load(Tag, 1));
      tags.remove(new Set([tag]));
    });
  });

  it('clears the relations to a returned entity that the request deletes', async () => {
    await expectSameOutcome(async (run) => {
      const order = await load(Order, 1, 'invoice');
      await em.remove(await run(() => load(Invoice, 1))).flush();
      return order.invoice?.id;
    });
  });

  it('keeps the pivot row of an item whose deletion a savepoint has rolled back', async () => {
    await expectSameOutcome((run) => deleteInSavepoint(run, () => Promise.reject(new Error('declined'))));
  });

  it('takes a moved entity from its former parent', async () => {
    await expectSameOutcome(async (run) => {
      const order = await load(Order, 1, 'lines', 'invoice');
      await run(async () => {
        Object.assign(await load(Line, 1), { order: em.getReference(Order, 2) });
        (await load(Invoice, 1)).order = em.getReference(Order, 2);
      });
      order.lines.removeAll();
      return order.invoice?.id;
    });
  });

  it('flushes a change to a returned collection', async () => {
    await expectSameOutcome(async (run) => {
      await load(Order, 1);
      const tags = await run(async () => (await load(Order, 1, 'tags')).tags);
      tags.add(await load(Tag, 3));
      return [tags.length, tags[2]!.id, [...tags].length, tags];
    });
  });

  it('keeps the unflushed order of a collection', async () => {
    await expectSameOutcome(async (run) => {
      const { tags } = await load(Order, 1, 'tags');
      tags.set(tags.getItems().toReversed());
      await run(() => load(Order, 1, 'tags'));
    });
  });

  it('serializes the relations of a new entity as objects', async () => {
    await expectSameOutcome(async (run) => {
      await load(Order, 2);
      return await run(async () => em.create(Line, { id: 3, order: await load(Order, 2) }));
    });
  });

  it('serializes a collection as populated() has asked', async () => {
    await expectSameOutcome(async (run) => {
      const order = await load(Order, 1, 'tags');
      await run(async () => (await load(Order, 1, 'tags')).tags.populated(false));
      return order;
    });
  });

  it('initializes the Ref of a lazy NULL column', async () => {
    await expectSameOutcome(async (run) => {
      await load(Order, 1);
      return (await run(() => load(Order, 1, 'terms'))).terms.isInitialized();
    });
  });

  it('initializes a returned Ref when it is loaded', async () => {
    await expectSameOutcome(async (run) => {
      await load(Line, 1);
      const order = await run(async () => (await load(Line, 1)).order);
      await order.load();
      return order.isInitialized();
    });
  });

  it("gives the request's reference its subclass", async () => {
    await expectSameOutcome(async (run) => {
      const pet = em.getReference(Pet, 1);
      await run(() => load(Pet, 1));
      return pet instanceof Dog;
    });
  });

  it("removes an item that a successful savepoint has deleted from the request's collection", async () => {
    const { result } = await observe((run) => deleteInSavepoint(run, () => 'deleted'), runFenced);

    expect(result).toBe('{"outcome":"deleted","tags":[2]}');
  });

  it("deletes an item of the request's many-to-many collection", () =>
    expectSameOutcome(async (run) => {
      const { tags } = await load(Order, 1, 'tags.orders' as never);
      await run(() => em.remove(tags[0]!).flush());
    }));

  it("but refuses a change to the links of the request's entity", async () => {
    const unlink: Scenario = async (run) => {
      const { tags } = await load(Order, 1, 'tags');
      await run(async () => tags.removeAll());
    };
    await expect(observe(unlink, runFenced)).rejects.toMatchObject(refusalOf('fencing-request-entity'));
  });

  it('accepts a change that the request makes during its next call of using()', () =>
    driver.RequestContext.create(em, async () => {
      await em.execute(RESET);
      const { tags } = await load(Order, 1, 'tags');
      const gate = new Gate();
      const [first, second] = [runFenced(() => Promise.resolve()), runFenced(() => gate.pass())];
      await Promise.all([first, gate.entered]);
      tags.removeAll();
      gate.open();
      await expect(second).resolves.toBeUndefined();
    }));
});
