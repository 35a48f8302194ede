// The shop as it is deployed: a gateway and two workers in separate processes, with the default lease.
import request from 'supertest';
import { WorkerClient } from '../../../sample-app/src/gateway/worker.client.js';
import { PLACE_ORDER } from '../../../sample-app/src/messages.js';
import type { PaymentStatus } from '../../../sample-app/src/orders/payments.service.js';
import type { PlaceOrderDto } from '../../../sample-app/src/orders/place-order.dto.js';
import { freePorts } from '../../support/free-ports.js';
import { Child } from '../../support/processes/child.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { startSqlServer } from '../../support/servers/sql-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const STOCK = 30;
/** The orders that are being paid when the faults begin. */
const INTERRUPTED = 12;
const BUYERS = 72;
const PATIENCE_MS = 120_000;

const toOrder = (n: number) => ({ requestId: `Order-${n}`, buyer: `buyer-${n}`, sku: 'lamp' });
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

/** A worker sends its payment requests, and the spec replies. */
type ShopProcess = Child<{ id: number; buyer: string; key: string }, { id: number; status: PaymentStatus }>;

/** An imitation of a payment provider. It declines every third buyer, and charges each idempotency key once. */
class Provider {
  readonly charges = new Map<string, { buyer: string; status: PaymentStatus }>();
  readonly requests: { worker: ShopProcess; key: string; status: PaymentStatus; reply(): void }[] = [];
  isHoldingReplies = true;

  serve(worker: ShopProcess): void {
    worker.onMessage(({ id, buyer, key }) => {
      const status = Number(buyer.split('-')[1]) % 3 === 0 ? 'declined' : 'paid';
      this.charges.set(key, { buyer, status });
      const reply = () => worker.send({ id, status });
      this.requests.push({ worker, key, status, reply });
      if (!this.isHoldingReplies) reply();
    });
  }

  listRequests(worker: ShopProcess) {
    return this.requests.filter((each) => each.worker === worker);
  }
}

describe('the shop with a gateway and two workers', () => {
  const cleanups: (() => Promise<unknown>)[] = [];

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  /** Resolves when the process has logged that it is ready. */
  async function start(env: NodeJS.ProcessEnv): Promise<ShopProcess> {
    const child: ShopProcess = new Child('test/faults/samples/held-payments.child.mjs', [], { env, silent: true });
    cleanups.push(() => child.stop());
    await child.until('its startup line', () => /The shop is open|The worker is listening/.test(child.output));
    return child;
  }

  it.each(
    firstInQuickRun([
      ['postgres', 'redis'],
      ['postgres', 'the database'],
      ['mariadb', 'the database'],
    ] as const),
  )(
    'keeps the stock and charges nobody twice if one worker is killed and the other paused: %s, locks in %s',
    async (engine, locks) => {
      const database = await startSqlServer(engine);
      cleanups.push(() => database.stop());
      const redis = locks === 'redis' ? await startRedis() : undefined;
      if (redis) cleanups.push(() => redis.stop());
      const query = (sql: string) => database.administer((run) => run(sql));

      const provider = new Provider();
      const [gatewayPort = 0, firstPort = 0, secondPort = 0] = await freePorts(3);
      const startWorker = async (port: number) => {
        const storage = { DATABASE_URL: database.adminUrl, LOCK_URL: redis?.url };
        const worker = await start({ ROLE: 'worker', PORT: String(port), ...storage });
        provider.serve(worker);
        return worker;
      };
      const WORKERS = `127.0.0.1:${firstPort},127.0.0.1:${secondPort}`;
      const [killed, paused] = await Promise.all([
        startWorker(firstPort),
        startWorker(secondPort),
        start({ NODE_ENV: 'production', ROLE: 'gateway', PORT: String(gatewayPort), WORKERS }),
      ]);
      await query(`UPDATE shop_stock SET remaining = ${STOCK}`);

      const gateway = request(`http://127.0.0.1:${gatewayPort}`);
      const answers: { order: PlaceOrderDto; outcome: string }[] = [];
      /** Repeats the order while its outcome is unknown, as the README tells a client to. */
      const buy = (order: PlaceOrderDto) => {
        const isAnswered = async () => {
          const response = await gateway.post('/orders').send(order);
          expect([201, 409, 503]).toContain(response.status);
          const { outcome, message } = response.body as { outcome?: string; message: string };
          return response.status !== 503 && answers.push({ order, outcome: outcome ?? message }) > 0;
        };
        return pollUntil(`${order.requestId} is answered`, isAnswered, PATIENCE_MS);
      };

      // Each worker is in the middle of six payments, and a duplicate of each order is on its way.
      const buying: Promise<void>[] = [];
      for (const n of range(0, INTERRUPTED)) {
        buying.push(buy(toOrder(n)));
        await pollUntil('the payment has begun', async () => provider.charges.size > n, PATIENCE_MS);
      }
      for (const worker of [killed, paused])
        expect(new Set(provider.listRequests(worker).map(({ status }) => status)).size).toBe(2);
      buying.push(...range(0, INTERRUPTED).map((n) => buy(toOrder(n))));

      paused.kill('SIGSTOP');
      await killed.stop('SIGKILL');
      const replacement = await startWorker(firstPort);
      provider.isHoldingReplies = false;
      for (const { reply } of provider.listRequests(replacement)) reply();

      // The gateway may have sent retries to the paused worker. Its orders can finish only after its leases.
      const client = new WorkerClient('127.0.0.1', firstPort);
      cleanups.push(() => client.close());
      const takeOver = (n: number) =>
        pollUntil('the order is taken over', () => client.send(PLACE_ORDER, toOrder(n)).then(Boolean), PATIENCE_MS);
      await Promise.all(range(0, INTERRUPTED).map(takeOver));
      const takenOver = provider.listRequests(replacement).map(({ key }) => key);
      expect(new Set(takenOver)).toEqual(new Set(provider.charges.keys()));

      // The paused worker now learns the outcomes of its payments, while a crowd buys the rest.
      for (const { reply } of provider.listRequests(paused)) reply();
      paused.kill('SIGCONT');
      for (const order of range(INTERRUPTED, BUYERS).map(toOrder))
        buying.push(buy(order), buy(order), buy({ ...order, requestId: `${order.requestId}-again` }));
      await Promise.all(buying);
      // A graceful shutdown waits for any stale call that is still running.
      await paused.stop('SIGTERM');
      // A buyer may have been told "sold out" just before a payment was declined.
      let next = BUYERS;
      do await buy(toOrder(next++));
      while (answers.at(-1)?.outcome !== 'sold out');

      const orders = (await query('SELECT * FROM shop_orders')) as { requestId: string; status: string }[];
      const paid = orders.filter(({ status }) => status === 'paid').map(({ requestId }) => requestId);
      expect(orders.filter(({ status }) => status === 'pending')).toEqual([]);
      await gateway.get('/stock/lamp').expect(200, { sku: 'lamp', remaining: 0 });
      expect(paid).toHaveLength(STOCK);

      const charged = [...provider.charges].filter(([, { status }]) => status === 'paid');
      expect(charged.map(([key]) => key).sort()).toEqual(paid.sort());
      expect(new Set(charged.map(([, { buyer }]) => buyer)).size).toBe(charged.length);
      const confirmed = answers.filter(({ outcome }) => outcome === 'sold').map(({ order }) => order.requestId);
      expect(new Set(confirmed)).toEqual(new Set(paid));
    },
    3 * PATIENCE_MS,
  );
});
