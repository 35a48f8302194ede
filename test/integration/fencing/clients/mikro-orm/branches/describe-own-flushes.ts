// The outer method begins these flushes itself, after a joined method, so its own branches may use MikroORM meanwhile.

import { type Context, type Fixture } from './scenario.fixture.js';
import { AMOUNTS, INSERT, PARTS, STOCK, TAGS, UPDATE } from './shop.entities.js';

type Loaded = Awaited<ReturnType<Context['load']>>;
type Step = (context: Context & Loaded) => unknown;

const REFUSAL = /during the flush of a parallel branch.*Run those branches one after the other/;

const sell: Step = ({ item }) => item.stock--;

/** Runs `first` and flushes. Runs `second` while that flush waits to send `statement`, and awaits its result afterwards. */
function duringOwnFlush(second: Step, first = sell, statement = UPDATE) {
  return async (context: Context): Promise<void> => {
    const all = { ...context, ...(await context.load()) };
    await context.join(() => undefined);
    first(all);
    const gate = context.gates.hold('statement', statement);
    const flushing = context.em.flush();
    await gate.entered;
    context.gates.clear();
    const result = second(all);
    gate.open();
    await Promise.all([flushing, result]);
  };
}

function andFlush(step: Step): Step {
  return (context) => {
    step(context);
    return context.em.flush();
  };
}

export function describeOwnFlushes({ expectCommit, expectRollback }: Fixture): void {
  const create: Step = ({ em, Line }) => em.create(Line, { amount: 2 });
  const remove: Step = ({ em, line }) => em.remove(line);
  const addTag: Step = ({ item, tag3 }) => item.tags.add(tag3);

  describe('whose own method has begun the flush', () => {
    it.each<[string, string, unknown[], Step]>([
      ['a creation', AMOUNTS, [1], create],
      ['a removal', AMOUNTS, [1], remove],
      ['an orphan', PARTS, [1, 2], ({ item, part }) => item.parts.remove(part)],
      ['an added tag', TAGS, [1], addTag],
      ['an added tag and another flush', TAGS, [1], andFlush(addTag)],
      ['a removed tag', TAGS, [1], ({ item, tag1 }) => item.tags.remove(tag1)],
      ['a tag that is added on the inverse side', TAGS, [1], ({ item, tag3 }) => tag3.items.add(item)],
    ])('rolls back after %s, which MikroORM can lose', async (_, query, stored, step) => {
      await expectRollback(REFUSAL, query, stored, duringOwnFlush(step));
    });

    it('rolls back after the removal of an entity that is being inserted', async () => {
      let created: object;
      const first: Step = ({ em, Line }) => (created = em.create(Line, { amount: 2 }));
      const second = andFlush(({ em }) => em.remove(created));
      await expectRollback(REFUSAL, AMOUNTS, [1], duringOwnFlush(second, first, INSERT));
    });

    it('rolls back after a cancelled removal', async () => {
      const second = andFlush(({ em, line }) => em.persist(line));
      await expectRollback(REFUSAL, AMOUNTS, [1], duringOwnFlush(second, remove, /^delete/));
    });

    it.each<[string, string, unknown[], Step]>([
      ['a creation that flushes too', AMOUNTS, [1, 2], andFlush(create)],
      ['a removal that flushes too', AMOUNTS, [], andFlush(remove)],
      ['an assigned column', STOCK, [8], sell],
      [
        'an assigned column of a persisted entity',
        STOCK,
        [5],
        ({ em, item }) => em.persist(em.assign(item, { stock: 5 })),
      ],
      [
        'a tag of an item that the flush does not write',
        'SELECT tag_id FROM shop_pivot WHERE item_id = 2',
        [3],
        ({ other, tag3 }) => other.tags.add(tag3),
      ],
      [
        'the sale beside a query that loads tags',
        STOCK,
        [9],
        ({ em, Post }) => em.find(Post, {}, { populate: ['tags'] }),
      ],
    ])('stores %s', async (_, query, stored, step) => {
      await expectCommit(query, stored, duringOwnFlush(step));
    });

    it('stores the changes that are made before the flush has looked for them', async () => {
      await expectCommit(TAGS, [1, 3], async (context) => {
        const all = { ...context, ...(await context.load()) };
        await context.join(() => undefined);
        await Promise.all([sell, create, addTag].map((step) => andFlush(step)(all)));
      });
    });
  });
}
