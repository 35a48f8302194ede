import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { Child } from '../../../../support/processes/child.js';
import { type Server, startServer } from '../../../../support/servers/start-server.js';

const SCRIPT = 'test/integration/fencing/clients/prisma-8/sale.child.mjs';

const bank = useBank('postgres', { item: 'CREATE TABLE item (id int PRIMARY KEY, stock int NOT NULL)' });

describe('a sale of 20 items on two processes with Prisma 8', () => {
  let redis: Server;
  let holder: Child;
  let rival: Child;

  beforeAll(async () => {
    redis = await startServer('redis');
    holder = new Child(SCRIPT, [bank.url, redis.url], { silent: true });
    rival = new Child(SCRIPT, [bank.url, redis.url], { silent: true });
    await Promise.all([holder.receive(), rival.receive()]);
  }, 120_000);
  beforeEach(() => bank.query('INSERT INTO item VALUES (1, 20)'));
  afterAll(async () => {
    await Promise.all([holder.stop(), rival.stop()]);
    await redis.stop();
  });

  function ask(child: Child, command: object): Promise<unknown> {
    child.send(command);
    return child.receive();
  }

  /** Five buyers arrive while the holder is paused beyond its lease, and thirty afterwards. Returns the number sold. */
  async function sellAroundPause(command: object): Promise<number> {
    expect(await ask(holder, command)).toBe('pausing');
    const during = await ask(rival, { buyers: 5 });
    holder.kill('SIGCONT');
    expect(await holder.receive()).toEqual(['LOCK_LOST']);

    const after = await Promise.all([holder, rival].map((child) => ask(child, { buyers: 15 })));
    const outcomes = [during, ...after].flat();
    expect(new Set(outcomes)).toEqual(new Set(['sold', 'sold out']));
    return outcomes.filter((outcome) => outcome === 'sold').length;
  }

  it.each(['after reading', 'after writing'])('sells 20 if a holder is paused %s', async (pauseAt) => {
    expect(await sellAroundPause({ pauseAt })).toBe(20);
    expect(holder.output + rival.output).not.toContain('NESTJS_LOCKED_FENCING');
  });

  it("control: sells 24 if the paused holder's client has a URL", async () => {
    expect(await sellAroundPause({ pauseAt: 'after reading', client: 'by URL' })).toBe(24);
  });
});
