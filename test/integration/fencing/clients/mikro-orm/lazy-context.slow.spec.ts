import { AsyncLocalStorage } from 'node:async_hooks';
import { type EntityManager, EntitySchema, MikroORM } from '@mikro-orm/postgresql';
import { memory } from 'nestjs-locked';
import { mikroOrmTransactions } from 'nestjs-locked/fencing';
import { boot } from '../../../../support/nest/application.js';

it("keeps a `context` function working that forks the request's manager at its first use", async () => {
  const requests = new AsyncLocalStorage<{ em?: EntityManager }>();
  const orm: MikroORM = await MikroORM.init({
    dbName: 'unused',
    connect: false,
    entities: [
      new EntitySchema<{ id: number }>({ name: 'Item', properties: { id: { type: 'number', primary: true } } }),
    ],
    context() {
      const request = requests.getStore();
      return request && (request.em ??= orm.em.fork({ disableContextResolution: true }));
    },
  });
  const app = await boot({}, { backend: memory({ singleProcess: true }), transactions: mikroOrmTransactions(orm.em) });
  try {
    expect(requests.run({}, () => orm.em.getContext().global)).toBe(false);
  } finally {
    await app.close();
    await orm.close();
  }
});
