// The reads that TypeORM sends automatically, in an inner transaction that has locked a row after its caller has read.
import { fencedTransaction } from 'nestjs-locked/typeorm';
import type * as TypeOrm from 'typeorm';
import { MYSQL_ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { LOCK, OLD_SNAPSHOT } from './describe-row-locks.js';

type Library = Pick<typeof TypeOrm, 'DataSource' | 'EntitySchema'>;
type Work<T = unknown> = (manager: TypeOrm.EntityManager) => Promise<T>;

const TABLES = {
  posts: 'CREATE TABLE posts (id int PRIMARY KEY, version int NOT NULL DEFAULT 1, deletedAt datetime(6))',
  notes: 'CREATE TABLE notes (id int PRIMARY KEY, postId int, state int NOT NULL DEFAULT 7, KEY (postId))',
  owners: 'CREATE TABLE owners (id int PRIMARY KEY)',
  owner_tags: 'CREATE TABLE owner_tags (ownersId int, tagsId int, PRIMARY KEY (ownersId, tagsId))',
  polls: 'CREATE TABLE polls (id int PRIMARY KEY, `select` int NOT NULL DEFAULT 7)',
  tags: 'CREATE TABLE tags (id int PRIMARY KEY)',
  post_tags: 'CREATE TABLE post_tags (postsId int, tagsId int, PRIMARY KEY (postsId, tagsId))',
};
const WITH_LOCK = { where: { id: 1 }, lock: { mode: 'pessimistic_write' } } as const;

function defineEntities({ EntitySchema }: Library) {
  const id = { type: 'int', primary: true } as const;
  const query = (alias: string) => `SELECT id FROM notes WHERE id <= ${alias}.id ORDER BY id DESC LIMIT 1`;
  return [
    new EntitySchema<Record<string, unknown>>({
      name: 'posts',
      columns: {
        id,
        version: { type: 'int', version: true },
        deletedAt: { type: 'datetime', deleteDate: true, nullable: true },
      },
      relations: {
        notes: { type: 'one-to-many', target: 'notes', inverseSide: 'post' },
        tags: { type: 'many-to-many', target: 'tags', joinTable: { name: 'post_tags' } },
      },
      relationIds: { noteIds: { relationName: 'notes' }, tagIds: { relationName: 'tags' } },
    }),
    new EntitySchema<Record<string, unknown>>({
      name: 'notes',
      columns: { id, state: { type: 'int', default: 7 }, latest: { type: 'int', virtualProperty: true, query } },
      relations: { post: { type: 'many-to-one', target: 'posts', inverseSide: 'notes' } },
    }),
    new EntitySchema<Record<string, unknown>>({
      name: 'owners',
      columns: { id },
      relations: { tags: { type: 'many-to-many', target: 'tags', joinTable: { name: 'owner_tags' } } },
    }),
    new EntitySchema({ name: 'polls', columns: { id, select: { type: 'int', default: 7 } } }),
    new EntitySchema({ name: 'tags', columns: { id } }),
  ];
}

export function describeTypeOrmReads(load: () => Library): void {
  describe.each(MYSQL_ENGINES)("on %s, TypeORM's own reads after a row lock", (engine) => {
    const bank = useBank(engine, TABLES);
    const locker = createLocker();
    let source: TypeOrm.DataSource;

    beforeAll(async () => {
      const library = load();
      // With the type `mariadb`, an INSERT has RETURNING instead of a read. TypeORM 0.3 prefers the old driver `mysql`,
      // which cannot log in to MySQL 8.
      const connection = { type: 'mysql' as const, url: bank.url, connectorPackage: 'mysql2' };
      source = await new library.DataSource({ ...connection, entities: defineEntities(library) }).initialize();
    });
    beforeEach(async () => {
      await bank.query('INSERT INTO posts (id) VALUES (1), (2)');
      await bank.query('INSERT INTO owners VALUES (1)');
      await bank.query('INSERT INTO tags VALUES (1), (2)');
    });
    afterEach(() => (source.subscribers.length = 0));
    afterAll(() => source.destroy());

    function afterRead<T>(key: string, work: () => Promise<T>, options = {}): Promise<T> {
      const readFirst = () => source.query('SELECT id FROM tags').then(work);
      return locker.using(key, (lease) => fencedTransaction(source, lease, options, readFirst));
    }

    /** Another instance adds a note and a tag to the first post, between the caller's read and the row lock. */
    function afterLock<T>(work: Work<T>): Promise<T> {
      return afterRead('order', async () => {
        await bank.query('INSERT INTO notes VALUES (1, 1, 3)');
        await bank.query('INSERT INTO post_tags VALUES (1, 2)');
        await bank.query('UPDATE posts SET version = 5');
        return await source.transaction((manager) => manager.query(LOCK).then(() => work(manager)));
      });
    }

    /** Runs two calls together, under different keys and row locks. */
    function runBoth(work: (manager: TypeOrm.EntityManager, id: number) => Promise<unknown>, options = {}) {
      const run = (id: number) => (manager: TypeOrm.EntityManager) =>
        manager.query(LOCK.replace('1', String(id))).then(() => work(manager, id));
      return Promise.allSettled(
        [1, 2].map((id) => afterRead(`post:${id}`, () => source.transaction(run(id)), options)),
      );
    }

    /** Holds back the first statement that matches `pattern` until a second one has reached the same point. */
    function meetAt(hook: 'beforeQuery' | 'afterQuery', pattern: RegExp): void {
      const { promise, resolve } = Promise.withResolvers<void>();
      let count = 0;
      source.subscribers.push({
        [hook]({ query }: { query: string }) {
          if (!pattern.test(query)) return undefined;
          if (++count === 2) resolve();
          return promise;
        },
      });
    }

    const insertNote = (manager: TypeOrm.EntityManager, id: number) =>
      manager.createQueryBuilder().insert().into('notes').values({ id });
    const readBack = async (builder: { execute(): Promise<{ generatedMaps: unknown[] }> }) =>
      (await builder.execute()).generatedMaps[0];

    describe.each<[string, Work, object]>([
      ['orIgnore()', (manager) => readBack(insertNote(manager, 2).orIgnore()), { state: 7 }],
      ['orIgnore() of a newer row', (manager) => readBack(insertNote(manager, 1).orIgnore()), { state: 3 }],
      ['orUpdate() that changes nothing', (manager) => readBack(insertNote(manager, 1).orUpdate(['id'])), { state: 3 }],
      ['comment()', (manager) => readBack(insertNote(manager, 2).comment('a\nnote')), { state: 7 }],
      [
        'update() with whereEntity()',
        (manager) => readBack(manager.createQueryBuilder().update('posts').set({ id: 1 }).whereEntity({ id: 1 })),
        { version: 6 },
      ],
      [
        'softDelete() with whereEntity()',
        (manager) => readBack(manager.createQueryBuilder().softDelete().from('posts').whereEntity({ id: 1 })),
        { version: 6 },
      ],
      ['save() with a virtual column', (manager) => manager.save('notes', { id: 2 }), { state: 7 }],
    ])('for %s', (_, work, expected) => {
      it('return the newest rows', async () => {
        expect(await afterLock(work)).toMatchObject(expected);
      });

      it("do not exempt the application's next read", async () => {
        const call = afterLock((manager) => work(manager).then(() => manager.findBy('tags', { id: 1 })));
        await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
      });
    });

    it.each<[string, Work]>([
      ['a to-many @RelationId', (manager) => manager.findOne('posts', WITH_LOCK)],
      ['loadRelationIds', (manager) => manager.find('owners', { ...WITH_LOCK, loadRelationIds: true })],
      [
        "relationLoadStrategy: 'query'",
        (manager) =>
          manager.find<TypeOrm.ObjectLiteral>('owners', {
            ...WITH_LOCK,
            relations: { tags: true },
            relationLoadStrategy: 'query',
          }),
      ],
    ])('are refused for %s, because their lock would cause deadlocks under load', async (_, work) => {
      await expect(afterLock(work)).rejects.toMatchObject(OLD_SNAPSHOT);
    });

    it('do not include the read of an afterLoad subscriber', async () => {
      source.subscribers.push({ afterLoad: (_, event) => event?.manager.count('tags') });
      await expect(afterLock((manager) => insertNote(manager, 2).execute())).rejects.toMatchObject(OLD_SNAPSHOT);
    });

    it('do not include the read of an afterQuery subscriber', async () => {
      const reads: Promise<unknown>[] = [];
      source.subscribers.push({
        afterQuery({ query, manager }) {
          // TypeORM 0.3 would leave a rejection of this hook unhandled.
          if (query.includes('FROM `notes`')) reads.push(manager.count('tags').catch((error: unknown) => error));
        },
      });
      await Promise.allSettled([afterLock((manager) => insertNote(manager, 2).execute())]);
      expect(await Promise.all(reads)).toMatchObject([OLD_SNAPSHOT]);
    });

    it("return the newest row after an UPDATE that changes nothing, in an INSERT's subscriber", async () => {
      let post: unknown;
      source.subscribers.push({
        async afterInsert({ manager }) {
          post = await readBack(
            manager.createQueryBuilder().update('posts').set({ version: 5 }).whereEntity({ id: 1 }),
          );
        },
      });
      await afterLock((manager) => insertNote(manager, 2).execute());
      expect(post).toMatchObject({ version: 5 });
    });

    it('give each entity its own row after an upsert in a subscriber of save()', async () => {
      const notes = [{ id: 1 }, { id: 3 }];
      source.subscribers.push({
        async afterInsert({ manager, metadata }) {
          if (metadata.name !== 'polls') return;
          await manager.createQueryBuilder().insert().into('notes').values(notes).orUpdate(['id']).execute();
        },
      });
      await afterLock((manager) => manager.save('polls', { id: 1 }));
      expect(notes).toMatchObject([
        { id: 1, state: 3 },
        { id: 3, state: 7 },
      ]);
    });

    it('lock no other row after insert() of most rows of a table', async () => {
      const notes = Array.from({ length: 50 }, (_, index) => ({ id: index + 2 }));
      await bank.query('ANALYZE TABLE notes');
      await afterLock(async (manager) => {
        await manager.insert('notes', notes);
        await bank.query('SELECT id FROM notes WHERE id = 1 FOR UPDATE NOWAIT');
      });
      expect(notes.at(-1)).toMatchObject({ state: 7 });
    });

    it.each([false, true])(
      'let two calls insert a parent with a @RelationId and its child (orIgnore: %s)',
      async (ignores) => {
        // Until the server has purged them, deleted rows would divide the gap.
        await bank.query('TRUNCATE notes');
        meetAt('beforeQuery', /^INSERT INTO `notes`/);
        const results = await runBoth(async (manager, id) => {
          const parent = manager.createQueryBuilder().insert().into('posts');
          await parent
            .values({ id: id + 10 })
            .orIgnore(ignores)
            .execute();
          await manager.insert('notes', { id, post: { id: id + 10 } });
        });
        expect(results).toMatchObject([{ status: 'fulfilled' }, { status: 'fulfilled' }]);
      },
    );

    it('do not take a column named `select` for a subquery', async () => {
      const polls = await afterLock((manager) =>
        manager.insert('polls', { id: 1 }).then(() => manager.findBy('polls', { id: 1 })),
      );
      expect(polls).toEqual([{ id: 1, select: 7 }]);
    });

    it('do not include a read of a new entity whose subquery has no FROM, but could call a stored function', async () => {
      const call = afterLock(async (manager) => {
        await manager.insert('polls', { id: 1 });
        const builder = manager.createQueryBuilder('polls', 'poll').whereInIds(1);
        return await builder.addSelect('(SELECT poll.id)', 'copy').getRawOne<object>();
      });
      await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
    });

    it('do not include a read of a new entity whose subquery would miss the lock', async () => {
      const call = afterLock((manager) =>
        manager.save('notes', { id: 2 }).then(() => manager.findBy('notes', { id: 2 })),
      );
      await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
    });

    it('let two calls ignore the same row without a deadlock', async () => {
      await bank.query('INSERT INTO notes VALUES (1, 1, 3)');
      meetAt('afterQuery', /^INSERT +IGNORE/);
      const results = await runBoth((manager) => readBack(insertNote(manager, 1).orIgnore()));
      expect(results).toMatchObject([{ value: { state: 3 } }, { value: { state: 3 } }]);
    });

    it('let save() replace a to-many relation that has changed since the snapshot', async () => {
      await afterLock((manager) => manager.save('posts', { id: 1, tags: [{ id: 1 }] }));
      expect(await bank.query('SELECT tagsId FROM post_tags')).toEqual([{ tagsId: 1 }]);
    });

    describe('if two calls save a to-many relation', () => {
      const addTag = (manager: TypeOrm.EntityManager, id: number) => manager.save('posts', { id, tags: [{ id }] });

      beforeEach(async () => {
        // Until the server has purged them, deleted rows would divide the gap.
        await bank.query('TRUNCATE post_tags');
        meetAt('beforeQuery', /^INSERT INTO `post_tags`/);
      });

      it("cause a deadlock whose error names READ COMMITTED, and is still TypeORM's", async () => {
        const failures = (await runBoth(addTag)).filter(({ status }) => status === 'rejected');
        const advice = expect.stringMatching(/Deadlock found .* READ COMMITTED.* gap locks/);
        const reason = { name: 'QueryFailedError', errno: 1213, message: advice, stack: advice };
        expect(failures).toMatchObject([{ reason }]);
      });

      it('store both at READ COMMITTED', async () => {
        const results = await runBoth(addTag, { isolation: 'READ COMMITTED' });
        expect(results).toMatchObject([{ status: 'fulfilled' }, { status: 'fulfilled' }]);
        expect(await bank.query('SELECT tagsId FROM post_tags ORDER BY 1')).toEqual([{ tagsId: 1 }, { tagsId: 2 }]);
      });
    });

    it("are not blamed for a deadlock of the application's own locks", async () => {
      meetAt('afterQuery', /FROM accounts .* FOR UPDATE/);
      const results = await runBoth((manager, id) => manager.query(LOCK.replace('1', String(3 - id))));
      const reason = { errno: 1213, message: expect.not.stringContaining('READ COMMITTED') };
      expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason }]);
    });
  });
}
