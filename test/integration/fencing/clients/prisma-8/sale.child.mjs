// An instance of the shop on the page "Prisma 8". Forked by sale.prisma.spec.ts, and uses the built package.
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule } from 'nestjs-locked';
import { pgTransactions, prismaPool } from 'nestjs-locked/fencing';
import pg from 'pg';
import { importTool } from '../../../../support/fencing/open-client.mjs';

const [url, backend] = process.argv.slice(2);
const { contract, postgres } = await importTool('prisma-8/open-prisma.mjs');
const pool = new pg.Pool({ connectionString: url, connectionTimeoutMillis: 10_000 });
const clients = { joined: postgres({ contract, pg: prismaPool(pool) }), 'by URL': postgres({ contract, url }) };
for (const db of Object.values(clients)) await db.transaction(async () => {});

function pause() {
  process.send('pausing');
  process.kill(process.pid, 'SIGSTOP');
}

class Shop {
  async sell(client, pauseAt) {
    const query = clients[client].orm.public.Item.where({ id: 1 });
    const { stock } = await query.first();
    if (stock < 1) return 'sold out';

    if (pauseAt === 'after reading') pause();
    await query.updateFirst({ stock: stock - 1 });
    if (pauseAt === 'after writing') pause();
    return 'sold';
  }
}

const decorate = Locked('item:1', { transaction: true, lease: '3s', wait: '25s' });
const descriptor = Object.getOwnPropertyDescriptor(Shop.prototype, 'sell');
Object.defineProperty(Shop.prototype, 'sell', Reflect.decorate([decorate], Shop.prototype, 'sell', descriptor));

const locks = LockModule.forRoot({ backend, transactions: pgTransactions(pool) });
const root = { module: class App {}, imports: [locks], providers: [Shop] };
const shop = (await NestFactory.createApplicationContext(root, { logger: false })).get(Shop);

process.on('message', async ({ buyers = 1, client = 'joined', pauseAt }) => {
  const buy = () => shop.sell(client, pauseAt).catch((error) => error.code ?? String(error));
  process.send(await Promise.all(Array.from({ length: buyers }, buy)));
});
process.on('disconnect', () => process.exit());
process.send('ready');
