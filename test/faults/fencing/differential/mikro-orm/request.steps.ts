import type { Collection } from '@mikro-orm/core';
import { type Account, getSorted, type Line, type Order, type Orders, toggle } from './orders.fixture.js';

export type Steps = ReturnType<typeof defineSteps>;
export type Entity = { id: number };
export type Perform = (key: number, n: number) => Entity | Promise<Entity | undefined>;

type Populate = 'lines' | 'tags' | 'invoice' | 'terms';

const getFirst = (lines: Collection<Line>) => getSorted(lines)[0];

/**
 * Each step takes the ID of a row and a unique number, and returns an entity. Its name starts with the data that it
 * changes or depends on. A write loads both sides of the relations that it changes.
 */
export function defineSteps({ em, Order, Invoice, Line, Tag, Account, Bonus }: Orders) {
  const empty = em.config.get('forceUndefined') ? undefined : null;
  const load = (key: number, ...populate: Populate[]): Promise<Order> => em.findOneOrFail(Order, key, { populate });
  const change =
    (populate: Populate[], apply: (order: Order, n: number) => unknown): Perform =>
    async (key, n) => {
      const order = await load(key, ...populate);
      await apply(order, n);
      return order;
    };
  const set = <Name extends keyof Order>(name: Name, create: (n: number) => Order[Name]) =>
    change([], (order, n) => (order[name] = create(n)));
  const credit =
    (entity: typeof Account): Perform =>
    async (key, n) =>
      Object.assign(await em.findOneOrFail(entity, key), { balance: n });
  const toggleTag = (key: number) =>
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
  } satisfies Record<string, Perform>;
  const writes = {
    'total: set': set('total', (n) => n),
    'note: set': set('note', String),
    'note: clear': set('note', () => empty),
    'date: set': set('seenAt', (n) => new Date(n * 1000)),
    'JSON: set': set('extras', (n) => ({ n })),
    'lazy: set': change(['terms'], (order, n) => (order.terms = String(n))),
    'city: set': (_, n) => change([], ({ shipping }) => (shipping!.city = String(n)))(1, n),
    'zip: set': (_, n) => change([], ({ shipping }) => (shipping!.zip = n))(1, n),
    'shipping: assign': (_, n) => change([], (order) => em.assign(order, { shipping: { city: 'Bern', zip: n } }))(2, n),
    'shipping: clear': (_, n) => set('shipping', () => empty)(2, n),
    'billing: assign': change([], (order, n) => em.assign(order, { billing: { city: 'Graz', zip: n } })),
    'ref: set': set('account', (n) => em.getReference(Account, 1 + (n % 2), { wrapped: true })),
    'account: credit': credit(Account),
    'bonus: credit': credit(Bonus),
    'invoice: create': change(['invoice'], (order, n) => order.invoice ?? em.create(Invoice, { id: n, order })),
    'invoice: detach': change(['invoice'], ({ invoice }) => invoice && (invoice.order = empty)),
    'invoice: delete': change(['invoice'], ({ invoice }) => invoice && em.remove(invoice)),
    'lines: create': change(['lines'], (order, n) => em.create(Line, { id: n, price: n, order })),
    'lines: price': change(['lines'], ({ lines }, n) => lines.length && (getFirst(lines)!.price = n)),
    'lines: orphan': change(['lines'], ({ lines }) => lines.length && lines.remove(getFirst(lines)!)),
    'lines: delete': async (key) => {
      const line = await em.findOne(Line, { order: key }, { orderBy: { id: 'asc' } });
      if (line) em.remove(line);
      return undefined;
    },
    'lines: move': change(['lines'], async (order) => {
      const other = await load(3 - order.id, 'lines');
      if (order.lines.length) getFirst(order.lines)!.order = other;
    }),
    'tag 1: toggle': toggleTag(1),
    'tag 3: toggle': toggleTag(3),
  } satisfies Record<string, Perform>;
  return { reads, writes };
}

/** Changes an entity that a call has returned. */
export function changeReturned(entity: Partial<Account & Order & Line>, n: number): void {
  if (entity.balance) entity.balance = n;
  else if (entity.version) entity.total = n;
  else if (entity.price) entity.order?.lines.remove(entity as Line);
}
