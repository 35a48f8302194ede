// Calls a method with `batch` from requests whose managers differ, and prints what each scenario has observed.
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { importFrom, openClient } from '../../../../support/fencing/open-client.mjs';

const [name, url, ...scenarios] = process.argv.slice(2);
const client = await openClient(name, url, 2);
const isVersion6 = name === 'MikroORM';
const { RequestContext } = await importFrom(isVersion6 ? undefined : 'clients', '@mikro-orm/postgresql');
const em = client.transactions.client;

// This filter belongs to the whole application.
em.addFilter(...toFilter('from', { id: { $gte: 1 } }));

function toFilter(filter, cond) {
  return isVersion6 ? [filter, cond] : [{ name: filter, cond }];
}

class Bank {
  runs = [];

  async read(ids) {
    this.runs.push(ids);
    for (const id of ids) await client.read(id);
    return ids;
  }
}
const method = Object.getOwnPropertyDescriptor(Bank.prototype, 'read');
const decorators = [Locked('bank', { transaction: true, batch: 10 })];
Object.defineProperty(Bank.prototype, 'read', Reflect.decorate(decorators, Bank.prototype, 'read', method));

const imports = [
  LockModule.forRoot({ backend: memory({ singleProcess: true }), transactions: client.transactions, strict: true }),
];
const root = { module: class App {}, imports, providers: [Bank] };
const app = await NestFactory.createApplicationContext(root, { logger: false });
const bank = app.get(Bank);

/** Makes three requests at once, of which the one with the account `changed` first changes its manager. */
async function request(change, changed = 2) {
  const call = async (id) => {
    if (id === changed) change(RequestContext.getEntityManager());
    return await bank.read([id]);
  };
  const outcomes = [1, 2, 3].map((id) => RequestContext.create(em, () => call(id)).catch(({ code }) => code));
  return { outcomes: await Promise.all(outcomes), runs: bank.runs.splice(0) };
}

const setTenant = (manager) => manager.setFilterParams('from', { id: 2 });

const SCENARIOS = {
  unchanged: () => request(() => undefined),
  filter: () => request((manager) => manager.addFilter(...toFilter('tenant', { id: 2 }))),
  replacedFilter: () => request((manager) => manager.addFilter(...toFilter('from', { id: 2 }))),
  parameters: () => request(setTenant),
  parametersOfFirst: () => request(setTenant, 1),
  schema: () => request((manager) => (manager.schema = 'tenant')),
  async entity() {
    const account = await em.fork().findOneOrFail(em.config.get('entities')[0], 1);
    const instance = Object.assign(new (class Order {})(), { account });
    const containers = [
      { account },
      [account],
      instance,
      new Set([account]),
      new Map([[1, account]]),
      new Map([[account, 1]]),
    ];
    const items = [account, ...containers.map((container) => ({ container }))];
    return await Promise.all(items.map((item) => bank.read([item]).catch(({ code }) => code)));
  },
};

const results = {};
for (const scenario of scenarios) results[scenario] = await SCENARIOS[scenario]();
console.log(JSON.stringify(results));
await app.close();
await client.close();
