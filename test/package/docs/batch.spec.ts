// Runs the test that the reference of `batch` offers to its readers, and sends a crowd to that page's service.
import { jest } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { fenceEntity } from 'nestjs-locked/typeorm';
import { memory } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { boot } from '../../support/nest/application.js';
import { type SqlServer, startSqlServer } from '../../support/servers/sql-server.js';
import { ExampleProject } from './example-project.js';

interface Example {
  readonly Concert: Type;
  readonly Ticket: Type;
  readonly TicketService: Type<{ sell(id: number, buyerIds: number[]): Promise<string[]> }>;
}

const project = await ExampleProject.create('docs/reference/batch.md');
const log = jest.spyOn(console, 'log').mockReturnValue(undefined);
let server: SqlServer;

beforeAll(async () => {
  server = await startSqlServer('postgres');
  process.env['TEST_DATABASE_URL'] = server.adminUrl;
}, 120_000);
afterAll(() => Promise.all([server.stop(), project.remove()]));

// Registers the tests of the page.
await project.importFile('test/tickets.e2e-spec.ts');
const { Concert, Ticket, TicketService } = await project.importFile<Example>('src/tickets.ts');

it('sells each seat once to a crowd that clicks three times, and fails only a buyer with an invalid ID', async () => {
  const entities = [Concert, Ticket, fenceEntity('postgres')];
  const options = { type: 'postgres', url: server.adminUrl, entities, dropSchema: true, synchronize: true } as const;
  const dataSource = await new DataSource(options).initialize();
  const providers = [TicketService, { provide: DataSource, useValue: dataSource }];
  const app = await boot({ providers }, { backend: memory({ singleProcess: true }), wait: '1m' });
  try {
    await dataSource.manager.insert(Concert, { id: 1, seats: 50 });
    log.mockClear();
    const buyerIds = Array.from({ length: 300 }, (_, index) => (index === 20 ? 2 ** 40 : Math.floor(index / 3)));
    const sell = (buyerId: number) => app.get(TicketService).sell(1, [buyerId]);
    const outcomes = (await Promise.all(buyerIds.map((id) => sell(id).catch(() => ['failed'])))).flat();
    const count = (outcome: string): number => outcomes.filter((other) => other === outcome).length;
    expect(['sold', 'already bought', 'sold out', 'failed'].map(count)).toEqual([50, 99, 150, 1]);
    expect([await dataSource.manager.count(Ticket), await dataSource.manager.find(Concert)]).toEqual([
      50,
      [{ id: 1, seats: 0 }],
    ]);
    const announced = log.mock.calls.map(([line]) => Number(/\d+/.exec(String(line))?.[0]));
    expect(announced.reduce((sum, sold) => sum + sold)).toBe(50);
  } finally {
    await app.close();
    await dataSource.destroy();
  }
});
