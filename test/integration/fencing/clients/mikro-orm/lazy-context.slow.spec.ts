import { AsyncLocalStorage } from 'node:async_hooks';
import type { EntityManager, MikroORM } from '@mikro-orm/postgresql';
import { memory } from 'nestjs-locked';
import { mikroOrmTransactions } from 'nestjs-locked/fencing';
import { type Driver, importDriver, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { boot } from '../../../../support/nest/application.js';

describe.each(MAJOR_VERSIONS)('with MikroORM %s, the module', (version) => {
  let driver: Driver;

  beforeAll(async () => {
    driver = await importDriver(version);
  }, 120_000);

  it("keeps a `context` function working that forks the request's manager at its first use", async () => {
    const { EntitySchema, MikroORM } = driver;
    const requests = new AsyncLocalStorage<{ em?: EntityManager }>();
    const orm: MikroORM = await MikroORM.init({
      dbName: 'unused',
      // Later versions connect at their first query.
      ...(version === '6' && { connect: false }),
      entities: [
        new EntitySchema<{ id: number }>({ name: 'Item', properties: { id: { type: 'number', primary: true } } }),
      ],
      context() {
        const request = requests.getStore();
        return request && (request.em ??= orm.em.fork({ disableContextResolution: true }));
      },
    });
    const app = await boot(
      {},
      { backend: memory({ singleProcess: true }), transactions: mikroOrmTransactions(orm.em) },
    );
    try {
      expect(requests.run({}, () => orm.em.getContext().global)).toBe(false);
    } finally {
      await app.close();
      await orm.close();
    }
  });
});
