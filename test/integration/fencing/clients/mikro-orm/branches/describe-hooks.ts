import { ChangeSetType, type FlushEventArgs } from '@mikro-orm/core';
import type { Fixture } from './scenario.fixture.js';
import { AMOUNTS, INSERT, PARTS, STOCK, TAGS, UPDATE } from './shop.entities.js';

export function describeHooks({ expectCommit, expectRollback }: Fixture): void {
  it('stores a tag that a hook adds to a collection that will be written', async () => {
    await expectCommit(TAGS, [1, 2, 3], async ({ load, subscribe, join }) => {
      const { item, tag2, tag3 } = await load();
      subscribe({ afterUpdate: () => void item.tags.add(tag3) });
      await join(() => {
        item.stock--;
        item.tags.add(tag2);
      });
    });
  });

  it('stores a payload that a subscriber edits, once', async () => {
    await expectCommit(STOCK, [8], async ({ em, load, subscribe, join }) => {
      const { item } = await load();
      subscribe({
        beforeUpdate: ({ changeSet }) => {
          changeSet!.payload['code'] = 'edited';
        },
      });
      subscribe({
        afterUpdate: async () => {
          await em.execute('UPDATE shop_item SET stock = stock - 1 WHERE id = 1');
        },
      });
      await join(() => item.stock--);
    });
  });

  it('stores the SQL of a hook that reloads its entity, once', async () => {
    await expectCommit(STOCK, [109], async ({ em, load, subscribe, join }) => {
      const { item } = await load();
      const afterUpdate = async () => {
        await em.execute('UPDATE shop_item SET stock = stock + 100 WHERE id = 1');
        await em.refresh(item);
      };
      subscribe({ afterUpdate });
      await join(() => item.stock--);
    });
  });

  it('discards what MikroORM discards: a creation in a hook', async () => {
    await expectCommit(AMOUNTS, [1], async ({ em, Line, subscribe, duringSale }) => {
      subscribe({ afterUpdate: () => void em.create(Line, { amount: 2 }) });
      await duringSale(() => undefined);
    });
  });

  it('stores a removal that a subscriber turns into one update', async () => {
    await expectCommit(AMOUNTS, [7], async ({ em, load, subscribe, run }) => {
      const { line } = await load();
      const onFlush = ({ uow }: FlushEventArgs) => {
        for (const changeSet of uow.getChangeSets().filter(({ type }) => type === ChangeSetType.DELETE)) {
          changeSet.type = ChangeSetType.UPDATE;
          changeSet.entity['status'] = 'deleted';
          uow.recomputeSingleChangeSet(changeSet.entity);
        }
      };
      subscribe({ onFlush });
      await run(async () => {
        em.remove(line);
        await em.flush();
        await em.execute('UPDATE shop_line SET amount = 7');
      });
    });
  });

  it('stores the work of a joined method that a hook calls', async () => {
    await expectCommit(STOCK, [9], async ({ em, Line, load, subscribe, run, join }) => {
      const { item } = await load();
      subscribe({ afterCreate: () => run(() => item.stock--) });
      await join(() => em.create(Line, { amount: 2 }));
    });
  });

  it('stores the removal of a child whose collection a hook loads', async () => {
    await expectCommit(PARTS, [2], async ({ em, Item, Part, subscribe, join }) => {
      const item = await em.findOneOrFail(Item, 1);
      const part = await em.findOneOrFail(Part, 1);
      subscribe({
        beforeUpdate: async () => {
          await item.parts.load();
        },
      });
      await join(() => {
        item.stock--;
        em.remove(part);
      });
    });
  });

  it('stores the old value of a column that a hook has read in a fork', async () => {
    await expectCommit(STOCK, [10], async ({ em, Item, load, subscribe, during }) => {
      const { item, other } = await load();
      subscribe({
        beforeUpdate: async () => {
          await em.fork({ keepTransactionContext: true }).find(Item, {});
        },
      });
      const sellBoth = () => {
        item.stock--;
        other.stock--;
      };
      await during(UPDATE, sellBoth, () => item.stock++);
    });
  });

  it("rolls back after a hook's refresh of other columns", async () => {
    const error = /^LockUsageError: .* reloaded .* Item/;
    await expectRollback(error, STOCK, [10], async ({ em, Item, Line, load, subscribe, during }) => {
      const { item } = await load();
      subscribe({
        afterCreate: async () => {
          await em.findOne(Item, 1, { fields: ['code'], refresh: true });
        },
      });
      const sell = () => {
        em.create(Line, { amount: 2 });
        item.stock--;
      };
      await during(INSERT, sell, () => (item.stock = 99));
    });
  });
}
