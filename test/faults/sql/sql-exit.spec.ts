import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { Child } from '../../support/processes/child.js';
import type { AddedToxic, TcpProxy } from '../../support/proxy/tcp-proxy.js';
import type { Toxic } from '../../support/proxy/toxic.js';
import { blackhole, latency } from '../../support/proxy/toxics.js';
import { oneInQuickRun } from '../../support/rounds.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** Forwards this many replies on each connection, and then nothing, not even the end of the connection. */
function silentAfter(replies: number): Toxic {
  return () => {
    let count = 0;
    return { toClient: { transform: (packet) => [count++ < replies ? packet : { ...packet, at: Infinity }] } };
  };
}

function addToNewConnections(proxy: TcpProxy, toxic: Toxic): AddedToxic {
  let isAdded = false;
  const added = proxy.add(() => (isAdded ? toxic() : {}));
  isAdded = true;
  return added;
}

describe.each<Engine>(['postgres', 'mariadb'])('%s: an application closes while connections are opening', (engine) => {
  let fixture: SqlFixture;
  let proxy: TcpProxy;
  let child: Child;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);
  beforeEach(async () => {
    proxy = await fixture.proxy();
    child = new Child('test/faults/sql/sql-exit.child.mjs', [proxy.url], { silent: true });
    await child.receive();
  });
  afterEach(() => child.stop());
  afterAll(() => fixture.stop());

  async function closeWhileConnecting(): Promise<void> {
    const accepted = proxy.acceptedCount;
    child.send('send requests');
    await pollUntil('a connection is opening', () => Promise.resolve(proxy.acceptedCount > accepted));
    child.send('close');
  }

  /** The process exits by itself, which any leaked socket prevents. */
  async function expectCleanExit(): Promise<void> {
    const { code } = await child.exited;
    expect({ code, output: child.output }).toEqual({ code: 0, output: 'closed' });
  }

  it('finishes app.close() before the process exits, with statements in flight to a server 100 ms away', async () => {
    proxy.add(latency({ latencyMs: 100 }), 'toClient');
    await closeWhileConnecting();
    await expectCleanExit();
  });

  // The counts reach from the start of the handshake to the first statement.
  it.each(oneInQuickRun(engine === 'postgres' ? 1 : 2, [0, 1, 2, 3, 4]))(
    'exits if they get %i replies after app.close(), and then nothing',
    async (replies) => {
      const delay = addToNewConnections(proxy, blackhole());
      addToNewConnections(proxy, silentAfter(replies));
      await closeWhileConnecting();
      await child.until('the end of app.close()', () => child.output !== '');
      delay.remove();
      await expectCleanExit();
    },
  );
});
