import { once } from 'node:events';
import type { DataSource, EntityManager, EntitySchema } from 'typeorm';
import { fencedTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';
import { typeOrmClients } from '../../../../support/fencing/rules/typeorm.fixture.js';
import { requireTool, useOldTypeOrm } from '../../../../support/fencing/typeorm-0.3.fixture.js';

const WITHDRAW = 'UPDATE accounts SET balance = balance - 1';
const open = useOldTypeOrm();
const decline = () => Promise.reject(new Error('declined'));
const run = (source: DataSource, work: (manager: EntityManager) => Promise<unknown>, joinRepositories = true) =>
  createLocker().using('key', (lease) => fencedTransaction(source, lease, { joinRepositories }, work));

describe('the internals of TypeORM 0.3', () => {
  const bank = useBank('postgres');
  const warnings = captureWarnings();

  it('cause no warning in a joined transaction with a query cache', async () => {
    const source = await open({ type: 'postgres', url: bank.url, cache: true });
    await run(source, () => source.query(WITHDRAW));
    expect(warnings).toEqual([]);
    expect(await bank.balances()).toEqual([99, 99, 99]);
  });

  it('show that a save() has failed after a write', async () => {
    const { EntitySchema: Schema } = requireTool('typeorm') as { EntitySchema: typeof EntitySchema };
    const columns = { id: { type: 'int', primary: true }, balance: { type: 'int' } } as const;
    const source = await open({
      type: 'postgres',
      url: bank.url,
      entities: [new Schema({ name: 'accounts', columns })],
    });
    source.subscribers.push({ afterUpdate: decline });
    const call = run(source, () => source.manager.save('accounts', { id: 1, balance: 0 }).catch(String));
    await expect(call).rejects.toThrow('save() failed after it had written');
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });
});

describe('TypeORM 0.3 with default options:', () => {
  const createSource = (options: DataSource['options']) =>
    new (requireTool('typeorm') as { DataSource: typeof DataSource }).DataSource(options);
  const [, joined] = typeOrmClients(useSqlDatabase('postgres'), createSource);
  describeFencedTransaction(joined!);
});

describe('@avallone-io/rls', () => {
  const bank = useBank('postgres');

  beforeAll(async () => {
    await bank.query('ALTER TABLE accounts ENABLE ROW LEVEL SECURITY');
    await bank.query("CREATE POLICY tenant ON accounts USING (id::text = current_setting('rls.tenant_id', true))");
  });

  it.each([false, true])('leaves no tenant on the connection (joinRepositories: %s)', async (joins) => {
    const { RLSConnection } = requireTool('@avallone-io/rls/dist/common') as {
      RLSConnection: new (source: DataSource, tenant: object) => DataSource;
    };
    const source = await open({ type: 'postgres', url: bank.url });
    const tenant = new RLSConnection(source, { tenantId: 2, actorId: 1 });
    const withdraw = (manager: EntityManager) => (joins ? tenant.manager : manager).query(WITHDRAW);
    await run(tenant, withdraw, joins);
    expect(await source.query('SELECT id FROM accounts')).toEqual([]);
    await expect(run(tenant, (manager) => withdraw(manager).then(decline), joins)).rejects.toThrow('declined');
    expect(await source.query('SELECT id FROM accounts')).toEqual([]);
    expect(await bank.balances()).toEqual([100, 99, 100]);
  });
});

describe('a joined stream of the old mysql driver', () => {
  const bank = useBank('mariadb');
  /** More rows than a stream buffers. */
  const MANY_ROWS = 'SELECT a.id FROM accounts a, accounts b, accounts c, accounts d, accounts e';
  let source: DataSource;
  const openStream = (sql = MANY_ROWS) => source.query(WITHDRAW).then(() => source.createQueryRunner().stream(sql));

  beforeEach(async () => {
    source = await open({ type: 'mariadb', url: bank.url, connectorPackage: 'mysql' } as DataSource['options']);
  });

  it('allows further queries once it was read to its end', async () => {
    let rowCount = 0;
    await run(source, async () => {
      await once(
        (await openStream()).on('data', () => rowCount++),
        'end',
      );
      await source.query(WITHDRAW);
    });
    expect(rowCount).toBe(3 ** 5);
    expect(await bank.balances()).toEqual([98, 98, 98]);
  });

  it('allows further queries once it has failed', async () => {
    await run(source, async () => {
      await once((await openStream('SELECT nonsense')).resume(), 'error');
      await source.query(WITHDRAW);
    });
    expect(await bank.balances()).toEqual([98, 98, 98]);
  });

  it.each<[string, () => Promise<unknown>, RegExp]>([
    ['throws before reading it', () => openStream().then(decline), /declined/],
    ['throws after its first row', async () => once(await openStream(), 'readable').then(decline), /declined/],
    ['leaves it open', () => openStream(), /stream/],
  ])('rolls back and frees the connection if the callback %s', async (_, work, message) => {
    await expect(run(source, work)).rejects.toThrow(message);
    await run(source, () => source.query(WITHDRAW));
    expect(await bank.balances()).toEqual([99, 99, 99]);
  });
});
