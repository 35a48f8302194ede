// The entities of MikroORM's differential test, their initial rows, and the steps of which its programs consist.

const id = { type: 'integer', primary: true, autoincrement: false };
const optional = (type) => ({ type, nullable: true });
const relation = (kind, entity, options) => ({ kind, entity, nullable: true, ...options });

/** Only MikroORM 7 allows two entities with the same class name. */
export function defineEntities(EntitySchema, version) {
  const define = (name, tableName, properties) =>
    new EntitySchema({ name, tableName, properties: { id, ...properties } });
  const Address = new EntitySchema({
    name: 'Address',
    embeddable: true,
    properties: { city: optional('string'), zip: optional('integer') },
  });
  const Order = define('Order', 'orders', {
    total: optional('integer'),
    version: { type: 'integer', version: true },
    note: optional('string'),
    seenAt: optional('datetime'),
    extras: optional('json'),
    terms: { ...optional('string'), lazy: true },
    shipping: relation('embedded', () => Address),
    billing: relation('embedded', () => Address, { object: true }),
    account: relation('m:1', () => Account, { ref: true }),
    invoice: relation('1:1', () => Invoice, { mappedBy: 'order' }),
    lines: { kind: '1:m', entity: () => Line, mappedBy: 'order', orphanRemoval: true },
    tags: { kind: 'm:n', entity: () => Tag, owner: true, inversedBy: 'orders', pivotTable: 'orders_tags' },
  });
  const Invoice = define('Invoice', 'invoices', {
    order: relation('1:1', () => Order, { owner: true, inversedBy: 'invoice' }),
  });
  const Line = define('Line', 'lines', {
    price: optional('integer'),
    order: relation('m:1', () => Order, { inversedBy: 'lines' }),
  });
  const Tag = define('Tag', 'tags', { orders: { kind: 'm:n', entity: () => Order, mappedBy: 'tags' } });
  const Account = define('Account', 'bank_accounts', { balance: optional('integer') });
  const Bonus = define(version === 7 ? 'Account' : 'Bonus', 'bonus_accounts', { balance: optional('integer') });
  return { Address, Order, Invoice, Line, Tag, Account, Bonus };
}

/** Referenced tables come first. Order 2 has only NULL columns. */
export const ROWS = {
  bank_accounts: 'VALUES (1, 5000), (2, 6000)',
  bonus_accounts: 'VALUES (1, 9), (2, 8)',
  orders: `(id, total, note, seen_at, extras, terms, shipping_city, shipping_zip, billing, account_id) VALUES
    (1, 10, 'new', '2020-01-01', '{"b": 1, "aa": 2}', 'net', 'Oslo', 1, '{"city": "Rome", "zip": 2}', 1),
    (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`,
  invoices: 'VALUES (1, 1)',
  lines: 'VALUES (1, 1, 1), (2, 2, 1), (3, 3, 2), (4, 4, 2)',
  tags: 'VALUES (1), (2), (3)',
  orders_tags: 'VALUES (1, 1), (1, 3), (2, 2)',
};

const getFirst = (collection) => collection.getItems().toSorted((a, b) => a.id - b.id)[0];
const toggle = (collection, item) => (collection.contains(item) ? collection.remove(item) : collection.add(item));

/**
 * Each step takes the ID of a row and a unique number, and returns an entity. Its name starts with the data that it
 * changes or depends on. A write loads both sides of the relations that it changes.
 */
export function defineSteps(em, { Order, Invoice, Line, Tag, Account, Bonus }) {
  const empty = em.config.get('forceUndefined') ? undefined : null;
  const load = (key, ...populate) => em.findOneOrFail(Order, key, { populate });
  const change = (populate, apply) => async (key, n) => {
    const order = await load(key, ...populate);
    await apply(order, n);
    return order;
  };
  const set = (name, create) => change([], (order, n) => (order[name] = create(n)));
  const credit = (entity) => async (key, n) => Object.assign(await em.findOneOrFail(entity, key), { balance: n });
  const toggleTag = (key) =>
    change(['tags'], async ({ tags }) =>
      toggle(tags, await em.findOneOrFail(Tag, key, { populate: ['orders.invoice'] })),
    );
  const reads = {
    order: (key) => load(key),
    graph: (key) => load(key, 'lines', 'tags', 'invoice', 'terms'),
    reference: (key) => em.getReference(Order, key),
    'lines: first': async (key) => getFirst((await load(key, 'lines')).lines),
    tag: (key) => em.findOneOrFail(Tag, key, { populate: ['orders.invoice'] }),
    account: (key) => em.findOneOrFail(Account, key),
    bonus: (key) => em.findOneOrFail(Bonus, key),
  };
  const writes = {
    'total: set': set('total', (n) => n),
    'note: set': set('note', String),
    'note: clear': set('note', () => empty),
    'date: set': set('seenAt', (n) => new Date(n * 1000)),
    'JSON: set': set('extras', (n) => ({ n })),
    'lazy: set': change(['terms'], (order, n) => (order.terms = String(n))),
    'city: set': (_, n) => change([], ({ shipping }) => (shipping.city = String(n)))(1),
    'zip: set': (_, n) => change([], ({ shipping }) => (shipping.zip = n))(1),
    'shipping: assign': (_, n) => change([], (order) => em.assign(order, { shipping: { city: 'Bern', zip: n } }))(2),
    'shipping: clear': () => set('shipping', () => empty)(2),
    'billing: assign': change([], (order, n) => em.assign(order, { billing: { city: 'Graz', zip: n } })),
    'ref: set': set('account', (n) => em.getReference(Account, 1 + (n % 2), { wrapped: true })),
    'account: credit': credit(Account),
    'bonus: credit': credit(Bonus),
    'invoice: create': change(['invoice'], (order, n) => order.invoice ?? em.create(Invoice, { id: n, order })),
    'invoice: detach': change(['invoice'], ({ invoice }) => invoice && (invoice.order = empty)),
    'invoice: delete': change(['invoice'], ({ invoice }) => invoice && em.remove(invoice)),
    'lines: create': change(['lines'], (order, n) => em.create(Line, { id: n, price: n, order })),
    'lines: price': change(['lines'], ({ lines }, n) => lines.length && (getFirst(lines).price = n)),
    'lines: orphan': change(['lines'], ({ lines }) => lines.length && lines.remove(getFirst(lines))),
    'lines: delete': async (key) => {
      const line = await em.findOne(Line, { order: key }, { orderBy: { id: 'asc' } });
      if (line) em.remove(line);
    },
    'lines: move': change(['lines'], async (order) => {
      const other = await load(3 - order.id, 'lines');
      if (order.lines.length) getFirst(order.lines).order = other;
    }),
    'tag 1: toggle': toggleTag(1),
    'tag 3: toggle': toggleTag(3),
  };
  return { reads, writes };
}

/** Changes an entity that a call has returned. */
export function changeReturned(entity, n) {
  if (entity.balance) entity.balance = n;
  else if (entity.version) entity.total = n;
  else if (entity.price) entity.order?.lines.remove(entity);
}
