// These programs have no parallel branches. A hook makes a change during the flush of a joined method.

import type { FlushEventArgs } from '@mikro-orm/core';
import type { Context, Fixture } from './scenario.fixture.js';
import { AMOUNTS, PARTS, POST_TAGS, TAGS } from './shop.entities.js';

type Loaded = Awaited<ReturnType<Context['load']>>;
type Step = (context: Context & Loaded, args: FlushEventArgs) => unknown;
type Event = 'beforeFlush' | 'onFlush' | 'beforeUpdate' | 'afterUpdate' | 'afterFlush';

const REFUSAL = /a hook that .* MikroORM has dropped that change\. Make the change in the method/;

/** Runs `step` in the first hook for `event`, during the flush of a sale. */
function inHook(event: Event, step: Step) {
  return async (context: Context): Promise<void> => {
    const all = { ...context, ...(await context.load()) };
    let hasRun = false;

    const hook = async (args: FlushEventArgs) => {
      if (hasRun) return;
      hasRun = true;
      await step(all, args);
    };

    context.subscribe({ [event]: hook });
    await context.join(() => all.item.stock--);
  };
}

export function describeHookChanges({ expectCommit, expectRollback }: Fixture): void {
  const remove: Step = ({ em, line }) => em.remove(line);
  const addTag: Step = ({ item, tag3 }) => item.tags.add(tag3);

  describe('whose hook makes a change', () => {
    it.each<[string, Event, string, unknown[], Step]>([
      ['a removal', 'afterUpdate', AMOUNTS, [1], remove],
      ['a removal', 'afterFlush', AMOUNTS, [1], remove],
      ['a creation', 'onFlush', AMOUNTS, [1], ({ em, Line }) => em.create(Line, { amount: 2 })],
      ['an orphan', 'beforeUpdate', PARTS, [1, 2], ({ item, part }) => item.parts.remove(part)],
      ['an added tag', 'beforeUpdate', TAGS, [1], addTag],
      ['an added tag', 'onFlush', TAGS, [1], addTag],
    ])('rolls back after %s in %s, which MikroORM drops', async (_, event, query, stored, step) => {
      await expectRollback(REFUSAL, query, stored, inHook(event, step));
    });

    it('rolls back after a hook persists an entity, which MikroORM drops', async () => {
      await expectRollback(REFUSAL, AMOUNTS, [1], (context) => {
        const line = context.em.create(context.Line, { amount: 2 }, { persist: false });
        return inHook('afterUpdate', ({ em }) => em.persist(line))(context);
      });
    });

    const removeAndCompute: Step = ({ em, line }, { uow }) => {
      em.remove(line);
      uow.computeChangeSet(line, 'delete' as Parameters<typeof uow.computeChangeSet>[1]);
    };
    const addAndRecompute: Step = ({ item, tag3 }, { uow }) => {
      item.tags.add(tag3);
      uow.recomputeSingleChangeSet(item);
    };
    const addAndRemove: Step = ({ item, tag3 }) => {
      item.tags.add(tag3);
      item.tags.remove(tag3);
    };
    const reload: Step = ({ em, item }) => em.populate(item, ['tags'], { refresh: true });
    const tagPost: Step = async ({ em, Post, tag3 }) =>
      (await em.findOneOrFail(Post, 1, { populate: ['tags'] })).tags.add(tag3);

    it.each<[string, Event, string, unknown[], Step]>([
      ['a removal', 'beforeFlush', AMOUNTS, [], remove],
      ['a removal with its change set', 'onFlush', AMOUNTS, [], removeAndCompute],
      ['a tag with its change set', 'onFlush', TAGS, [1, 3], addAndRecompute],
      ['a tag', 'afterFlush', TAGS, [1, 3], addTag],
      ['a tag of an entity that the flush does not write', 'afterUpdate', POST_TAGS, [1, 3], tagPost],
      ['a tag that is removed again', 'afterUpdate', TAGS, [1], addAndRemove],
      ['a reload of the tags', 'afterUpdate', TAGS, [1], reload],
    ])('commits after %s in %s', async (_, event, query, stored, step) => {
      await expectCommit(query, stored, inHook(event, step));
    });
  });
}
