// Changes entities in one branch while a joined method of another branch flushes, and prints what each scenario stores.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { importFrom } from '../../../../support/fencing/open-client.mjs';

const { url, folder, build } = JSON.parse(process.argv[2]);
const importBuilt = (path) => import(pathToFileURL(resolve(build, path)).href);
const { Locked, LockModule, memory } = await importBuilt('dist/lib/index.js');
const { mikroOrmTransactions } = await importBuilt('dist/lib/fencing/index.js');
const { NestFactory } = await importBuilt(createRequire(resolve(build, 'package.json')).resolve('@nestjs/core'));
const driver = url.startsWith('postgres') ? 'postgresql' : 'mysql';
const { EntitySchema, MikroORM, raw } = await importFrom(folder, `@mikro-orm/${driver}`);

const id = { type: 'integer', primary: true };
const optional = (type, options) => ({ type, nullable: true, ...options });
const define = (name, properties) =>
  new EntitySchema({ name, tableName: `shop_${name.toLowerCase()}`, properties: { id, ...properties } });
const Item = define('Item', {
  stock: { type: 'integer' },
  code: optional('string', { unique: true }),
  extras: optional('json'),
  parts: { kind: '1:m', entity: () => Part, mappedBy: 'item', orphanRemoval: true },
  tags: { kind: 'm:n', entity: () => Tag, owner: true, inversedBy: 'items', pivotTable: 'shop_pivot' },
});
const Part = define('Part', {
  position: optional('integer'),
  item: { kind: 'm:1', entity: () => Item, inversedBy: 'parts', nullable: true },
});
const Tag = define('Tag', { items: { kind: 'm:n', entity: () => Item, mappedBy: 'tags' } });
const Line = define('Line', { amount: { type: 'integer' }, status: optional('string', { defaultRaw: "'new'" }) });
const Price = define('Price', { amount: { type: 'integer' } });
const orm = await MikroORM.init({ clientUrl: url, entities: [Item, Part, Tag, Line, Price] });
const { em } = orm;

const ROWS = {
  shop_item: "(id, stock, code) VALUES (1, 10, 'a'), (2, 10, 'b'), (3, 10, 'c'), (4, 10, 'd'), (5, 10, 'e')",
  shop_part: '(id, item_id) VALUES (1, 1), (2, 1)',
  shop_tag: '(id) VALUES (1), (2), (3)',
  shop_pivot: '(item_id, tag_id) VALUES (1, 1)',
  shop_price: '(id, amount) VALUES (1, 2), (2, 3), (3, 4), (4, 5), (5, 6)',
  shop_line: '(id, amount) VALUES (101, 1)',
};
const TABLES = Object.keys(ROWS);
for (const table of TABLES.toReversed()) await em.execute(`DROP TABLE IF EXISTS ${table}`);
await orm.schema.execute(await orm.schema.getCreateSchemaSQL({ wrap: false }));

class Service {}
const descriptor = { value: async (work) => await work(), configurable: true, writable: true };
const locked = Locked((_, keys) => keys.map((key) => `item-${key}`), { transaction: true });
Object.defineProperty(Service.prototype, 'run', Reflect.decorate([locked], Service.prototype, 'run', descriptor));
const imports = [
  LockModule.forRoot({ backend: memory({ singleProcess: true }), transactions: mikroOrmTransactions(em) }),
];
const app = await NestFactory.createApplicationContext(
  { module: class App {}, imports, providers: [Service] },
  { logger: false },
);
const ITEMS = [1, 2, 3, 4, 5];
const run = (work, keys = [1]) => app.get(Service).run(work, keys);

const gates = new Set();
const connection = em.getConnection();
const execute = connection.execute.bind(connection);
connection.execute = async (query, ...rest) => {
  const sql = typeof query === 'string' ? query : query.toString();
  const gate = [...gates].find(({ pattern }) => pattern.test(sql));
  gates.delete(gate);
  if (!gate?.isStale) await gate?.hold();
  const reply = await execute(query, ...rest);
  if (gate?.isStale) await gate.hold();
  return reply;
};

/**
 * Delays the next such statement like a slow server. Resolves to a function that lets it continue.
 * With `isStale`, the statement has already run.
 */
const holdReply = (pattern, isStale = false) =>
  new Promise((reached) => gates.add({ pattern, isStale, hold: () => new Promise((deliver) => reached(deliver)) }));

let flushesItself = false;
const join = (method, keys) =>
  run(async () => {
    await method();
    if (flushesItself) await em.flush();
  }, keys);

/** Runs `change` while the flush of the joined `method` waits for the reply to a statement. */
async function during(pattern, method, change) {
  const held = holdReply(pattern);
  const joined = join(method);
  // Without a flush, the change follows the method.
  const deliver = await Promise.race([held, joined]);
  gates.clear();
  await change();
  deliver?.();
  await joined;
}

const UPDATE = /^update .shop_item/;
const INSERT = /^insert into .shop_line/;
const PIVOT = /^insert into .shop_pivot/;
const STOCK = 'SELECT stock FROM shop_item WHERE id = 1';
const AMOUNTS = 'SELECT amount FROM shop_line ORDER BY 1';
const STATUS = 'SELECT status FROM shop_line WHERE amount = 2';
const PARTS = 'SELECT id FROM shop_part WHERE item_id = 1 OR item_id IS NULL ORDER BY 1';
const TAGS = 'SELECT tag_id FROM shop_pivot WHERE item_id = 1 ORDER BY 1';
const CODES = 'SELECT code FROM shop_item WHERE id < 3 ORDER BY id';

async function load() {
  const [item, other] = await em.find(Item, [1, 2], { populate: ['parts', 'tags'], orderBy: { id: 'asc' } });
  const tags = await em.find(Tag, {}, { populate: ['items'], orderBy: { id: 'asc' } });
  const part = item.parts.find((candidate) => candidate.id === 1);
  return { item, other, tags, part, line: await em.findOneOrFail(Line, 101) };
}

/** A scenario in which the joined method sells item 1. */
const duringSale = (change) => async () => {
  const loaded = await load();
  await during(
    UPDATE,
    () => loaded.item.stock--,
    () => change(loaded),
  );
};

/** A scenario in which the joined method creates a line. */
const duringInsert =
  (change, pattern = INSERT) =>
  async () => {
    let line;
    await during(
      pattern,
      () => (line = em.create(Line, { amount: 2 })),
      () => change(line),
    );
  };

/** A scenario in which the joined method sells item 1, and gives it tag 2. */
const duringTagging = (pattern, change) => async () => {
  const loaded = await load();
  const method = () => {
    loaded.item.stock--;
    loaded.item.tags.add(loaded.tags[1]);
  };
  await during(pattern, method, () => change(loaded));
};

const sellAll = () =>
  Promise.all(
    ITEMS.map(async (key) => {
      await join(async () => (await em.findOneOrFail(Item, key)).stock--, [key]);
      const { amount } = await em.findOneOrFail(Price, key);
      em.create(Line, { amount });
    }),
  );

/** The reply to `reload` has the old stock, and arrives during the flush. */
const reloadDuringSale = (reload) => async () => {
  const { item } = await load();
  const held = holdReply(/^select/, true);
  const reloading = reload(item);
  const deliver = await held;
  await during(
    UPDATE,
    () => item.stock--,
    () => {
      deliver();
      return reloading;
    },
  );
};

function subscribe(subscriber) {
  em.getContext().getEventManager().registerSubscriber(subscriber);
}

/** Makes the next flush fail after its UPDATE. */
function failNextFlush() {
  const errors = [new Error('declined')];
  subscribe({ afterUpdate: () => errors.length > 0 && Promise.reject(errors.pop()) });
}

/** For each scenario: the query that shows its outcome, and the body of the outermost method. */
const SCENARIOS = {
  'the lines of five branches': [AMOUNTS, sellAll],
  'the lines of five branches in a savepoint': [AMOUNTS, () => em.transactional(sellAll)],
  'a creation': [AMOUNTS, duringSale(() => em.create(Line, { amount: 2 }))],
  'a removal': [AMOUNTS, duringSale(({ line }) => em.remove(line))],
  'a creation that is removed again': [AMOUNTS, duringSale(() => em.remove(em.create(Line, { amount: 2 })))],
  'the removal of an entity that is being inserted': [AMOUNTS, duringInsert((line) => em.remove(line))],
  'the removal of an entity that is being updated': [
    'SELECT id FROM shop_item WHERE id = 1',
    duringSale(({ item }) => em.remove(item)),
  ],
  'a column that is being updated': [STOCK, duringSale(({ item }) => item.stock--)],
  'the old value of a column': [STOCK, duringSale(({ item }) => item.stock++)],
  'another column': [CODES, duringSale(({ item }) => (item.code = 'z'))],
  'a change inside a JSON value': [
    `SELECT id FROM shop_item WHERE CONCAT(extras, '') LIKE '%second%'`,
    async () => {
      const { item } = await load();
      await during(
        UPDATE,
        () => (item.extras = ['first']),
        () => item.extras.push('second'),
      );
    },
  ],
  'a column that is being set to an expression': [
    STOCK,
    async () => {
      const { item } = await load();
      await during(
        UPDATE,
        () => (item.stock = raw('stock - 1')),
        () => (item.stock = 3),
      );
    },
  ],
  'an expression, once': [
    STOCK,
    async () => {
      const { item } = await load();
      await during(
        UPDATE,
        () => (item.stock = raw('stock - 1')),
        () => (item.code = 'z'),
      );
    },
  ],
  'a column that is being inserted': [AMOUNTS, duringInsert((line) => (line.amount = 3))],
  'a column with a default': [STATUS, duringInsert((line) => (line.status = 'paid'))],
  'a column whose default is being read': [
    STATUS,
    duringInsert((line) => (line.status = 'paid'), driver === 'mysql' ? /^select.*shop_line/ : INSERT),
  ],
  'a unique column that is written separately': [
    CODES,
    async () => {
      const { item, other } = await load();
      const method = () => {
        Object.assign(item, { code: 'x', stock: 9 });
        Object.assign(other, { code: 'y', stock: 9 });
      };
      await during(UPDATE, method, () => {
        item.code = 'v';
        other.code = 'w';
      });
    },
  ],
  'an orphan': [PARTS, duringSale(({ item, part }) => item.parts.remove(part))],
  'a moved child': [PARTS, duringSale(({ other, part }) => other.parts.add(part))],
  'a new child': [PARTS, duringSale(({ item }) => item.parts.add(em.create(Part, { id: 9 }, { persist: false })))],
  'an added tag': [TAGS, duringSale(({ item, tags }) => item.tags.add(tags[2]))],
  'a removed tag': [TAGS, duringSale(({ item, tags }) => item.tags.remove(tags[0]))],
  'a tag that is added on the inverse side': [TAGS, duringSale(({ item, tags }) => tags[2].items.add(item))],
  'a new tag in a collection that will be written': [
    TAGS,
    duringTagging(UPDATE, ({ item }) => item.tags.add(em.create(Tag, { id: 4 }))),
  ],
  'a tag in a collection that is being written': [
    TAGS,
    duringTagging(PIVOT, ({ item, tags }) => item.tags.add(tags[2])),
  ],
  'the removal of a tag that is being added': [
    TAGS,
    duringTagging(PIVOT, ({ item, tags }) => item.tags.remove(tags[1])),
  ],
  'a tag of another item that shares a tag with the written one': [
    'SELECT tag_id FROM shop_pivot WHERE item_id = 2 ORDER BY 1',
    async () => {
      const { item, other, tags } = await load();
      other.tags.add(tags[1]);
      await em.flush();
      await during(
        PIVOT,
        () => item.tags.add(tags[1]),
        () => other.tags.add(tags[2]),
      );
    },
  ],
  'the replacement of a collection that is not loaded': [
    TAGS,
    async () => {
      const item = await em.findOneOrFail(Item, 1);
      await during(
        UPDATE,
        () => item.stock--,
        () => item.tags.set([em.getReference(Tag, 3)]),
      );
    },
  ],
  'the replacement of children that are not loaded': [
    PARTS,
    async () => {
      const item = await em.findOneOrFail(Item, 1);
      await during(
        UPDATE,
        () => item.stock--,
        () => item.parts.set([em.create(Part, { id: 9 })]),
      );
    },
  ],
  'a tag that a hook adds to a collection that will be written': [
    TAGS,
    async () => {
      const { item, tags } = await load();
      subscribe({ afterUpdate: () => void item.tags.add(tags[2]) });
      await join(() => {
        item.stock--;
        item.tags.add(tags[1]);
      });
    },
  ],
  'a tag of a new item that the flush has taken out': [
    'SELECT id FROM shop_item WHERE id = 6',
    async () => {
      const { tags } = await load();
      let item;
      const method = () => {
        const tag = em.create(Tag, { id: 4 });
        item = em.create(Item, { id: 6, stock: 1, tags: [tag] });
      };
      await during(/^insert/, method, () => item.tags.add(tags[2]));
    },
  ],
  'new entities that refer to each other': [
    'SELECT tag_id FROM shop_pivot WHERE item_id = 6 ORDER BY 1',
    async () => {
      const { tags } = await load();
      await join(() => em.create(Item, { id: 6, stock: 1, tags: [tags[0], em.create(Tag, { id: 4 })] }));
    },
  ],
  'a child without a key in a replacement that will be written': [
    PARTS,
    async () => {
      const item = await em.findOneOrFail(Item, 1);
      const method = () => {
        item.stock--;
        item.parts.set([em.create(Part, { id: 9 })]);
      };
      await during(UPDATE, method, () => item.parts.add(em.create(Part, {})));
    },
  ],
  'a payload that a subscriber edits, once': [
    STOCK,
    async () => {
      const { item } = await load();
      subscribe({ beforeUpdate: ({ changeSet }) => void (changeSet.payload.code = 'edited') });
      subscribe({ afterUpdate: () => em.execute('UPDATE shop_item SET stock = stock - 1 WHERE id = 1') });
      await join(() => item.stock--);
    },
  ],
  'the SQL of a hook that reloads its entity, once': [
    STOCK,
    async () => {
      const { item } = await load();
      const afterUpdate = async () => {
        await em.execute('UPDATE shop_item SET stock = stock + 100 WHERE id = 1');
        await em.refresh(item);
      };
      subscribe({ afterUpdate });
      await join(() => item.stock--);
    },
  ],
  'an entity that is completed after a query': [
    AMOUNTS,
    async () => {
      const { item } = await load();
      let completing;
      const complete = async () => {
        const line = em.create(Line, {});
        line.amount = (await em.find(Tag, {})).length;
      };
      await during(
        UPDATE,
        () => item.stock--,
        () => void (completing = complete()),
      );
      await completing;
    },
  ],
  'a change that a later query must see': [
    AMOUNTS,
    async () => {
      await duringSale(() => em.create(Line, { amount: 2 }))();
      em.create(Line, { amount: 10 * (await em.find(Line, {})).length });
    },
  ],
  'a change before a queued flush': [
    STOCK,
    async () => {
      let queued;
      await duringSale(({ item }) => {
        item.stock--;
        queued = em.flush();
      })();
      await queued;
    },
  ],
  'an entity that is begun just before the flush': [
    AMOUNTS,
    async () => {
      const { item } = await load();
      const started = new Promise((reached) => {
        const waits = [() => new Promise((proceed) => reached(proceed))];
        subscribe({ beforeFlush: () => waits.pop()?.() });
      });
      const joined = run(() => {
        item.stock--;
        em.create(Line, { amount: 2 });
      });
      const proceed = await Promise.race([started, joined]);
      const line = em.create(Line, {});
      proceed?.();
      await joined;
      line.amount = 3;
      // The last flush must not wait.
      void started.then((release) => release());
    },
  ],
  'clear() during the flush': [
    AMOUNTS,
    duringSale(({ line }) => {
      em.create(Line, { amount: 2 });
      em.remove(line);
      em.clear();
    }),
  ],
  'clear() after the flush': [
    AMOUNTS,
    async () => {
      const { item } = await load();
      const method = async () => {
        item.stock--;
        await em.flush();
        em.clear();
      };
      await during(UPDATE, method, () => em.create(Line, { amount: 2 }));
    },
  ],
  'a creation in a hook': [
    AMOUNTS,
    async () => {
      subscribe({ afterUpdate: () => void em.create(Line, { amount: 2 }) });
      await duringSale(() => undefined)();
    },
  ],
  'its own work after a failed flush': [
    AMOUNTS,
    async () => {
      const { item, line } = await load();
      failNextFlush();
      await join(async () => {
        item.stock--;
        em.remove(line);
        await em.flush().catch(() => undefined);
      });
    },
  ],
  'a creation during a failed flush': [
    AMOUNTS,
    async () => {
      const { item } = await load();
      failNextFlush();
      const method = () => {
        item.stock--;
        return em.flush().catch(() => undefined);
      };
      await during(UPDATE, method, () => em.create(Line, { amount: 2 }));
    },
  ],
  'a removal before a failed flush': [
    AMOUNTS,
    async () => {
      const { item, line } = await load();
      failNextFlush();
      const method = async () => {
        await em.execute('SELECT 42');
        item.stock--;
        await em.flush().catch(() => undefined);
      };
      await during(/SELECT 42/, method, () => em.remove(line));
    },
  ],
  'a flush that is queued behind a failed one': [
    STOCK,
    async () => {
      failNextFlush();
      // MikroORM never settles the queued flush.
      await duringSale(() => void em.flush())();
    },
  ],
  'a change after a failed flush and refresh()': [
    STOCK,
    async () => {
      const { item } = await load();
      const errors = [new Error('declined')];
      subscribe({ beforeUpdate: () => errors.length > 0 && Promise.reject(errors.pop()) });
      await join(async () => {
        item.stock = 1;
        await em.flush().catch(() => em.refresh(item));
        item.stock--;
      });
    },
  ],
  'a removal that a subscriber turns into one update': [
    AMOUNTS,
    async () => {
      const { line } = await load();
      const onFlush = ({ uow }) => {
        for (const changeSet of uow.getChangeSets().filter(({ type }) => type === 'delete')) {
          changeSet.type = 'update';
          changeSet.entity.status = 'deleted';
          uow.recomputeSingleChangeSet(changeSet.entity);
        }
      };
      subscribe({ onFlush });
      await run(async () => {
        em.remove(line);
        await em.flush();
        await em.execute('UPDATE shop_line SET amount = 7');
      });
    },
  ],
  'the work of a joined method that a hook calls': [
    STOCK,
    async () => {
      const { item } = await load();
      subscribe({ afterCreate: () => run(() => item.stock--) });
      await join(() => em.create(Line, { amount: 2 }));
    },
  ],
  'the removal of a child whose collection a hook loads': [
    PARTS,
    async () => {
      const item = await em.findOneOrFail(Item, 1);
      const part = await em.findOneOrFail(Part, 1);
      subscribe({ beforeUpdate: () => item.parts.load() });
      await join(() => {
        item.stock--;
        em.remove(part);
      });
    },
  ],
  'a child that moves to a collection that is then loaded': [
    'SELECT item_id FROM shop_part WHERE id = 1',
    async () => {
      const [item, other] = await em.find(Item, [1, 2], { orderBy: { id: 'asc' } });
      const part = await em.findOneOrFail(Part, 1);
      let loading;
      await during(
        /^update .shop_part/,
        () => (part.position = item.stock),
        () => {
          other.parts.add(part);
          loading = holdReply(/^select/, true);
          void other.parts.load();
        },
      );
      (await loading)();
      await other.parts.load();
    },
  ],
  'the old value of a column that a hook has read in a fork': [
    STOCK,
    async () => {
      const { item, other } = await load();
      subscribe({ beforeUpdate: () => em.fork({ keepTransactionContext: true }).find(Item, {}) });
      const sellBoth = () => {
        item.stock--;
        other.stock--;
      };
      await during(UPDATE, sellBoth, () => item.stock++);
    },
  ],
  "a hook's refresh of other columns": [
    STOCK,
    async () => {
      const { item } = await load();
      subscribe({ afterCreate: () => em.findOne(Item, 1, { fields: ['code'], refresh: true }) });
      const sell = () => {
        em.create(Line, { amount: 2 });
        item.stock--;
      };
      await during(INSERT, sell, () => (item.stock = 99));
    },
  ],
  'a cancelled removal': [
    AMOUNTS,
    async () => {
      const { line } = await load();
      await during(
        /^delete/,
        () => em.remove(line),
        () => em.persist(line),
      );
    },
  ],
  'a rescued orphan': [
    PARTS,
    async () => {
      const { item, other, part } = await load();
      const method = () => {
        item.parts.remove(part);
        return em.flush();
      };
      await during(/^delete/, method, () => other.parts.add(part));
    },
  ],
  'refresh()': [STOCK, reloadDuringSale((item) => em.refresh(item))],
  'a query with refresh': [STOCK, reloadDuringSale(() => em.findOne(Item, 1, { refresh: true }))],
};

async function runScenario([query, body]) {
  for (const table of TABLES.toReversed()) await em.execute(`DELETE FROM ${table}`);
  for (const table of TABLES) await em.execute(`INSERT INTO ${table} ${ROWS[table]}`);
  const [{ reason }] = await Promise.allSettled([run(body, ITEMS)]);
  const stored = (await em.execute(query)).map((row) => Object.values(row)[0]);
  return reason ? { stored, error: String(reason) } : { stored };
}

const results = {};
for (const [name, scenario] of Object.entries(SCENARIOS)) {
  results[name] = [];
  for (flushesItself of [false, true]) results[name].push(await runScenario(scenario));
}
results.sharedSubscribers = em.getEventManager().getSubscribers().size;
console.log(JSON.stringify(results));
await app.close();
await orm.close();
