import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child } from '../../support/processes/child.js';

/** The application runs in a child process, so that the test can check that the process exits by itself. */
describe('shutdown of an application', () => {
  let folder: string;
  let child: Child<string>;
  const waitForEvent = (event: string) => child.until(`"${event}"`, () => child.messages.includes(event));

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'shutdown-'));
    // The child uses the built package, because Jest does not compile TypeScript for a child process.
    const program = join(process.cwd(), 'test/integration/nest/shutdown.child.mjs');
    child = new Child(program, [join(folder, 'locks.db')]);
  });
  afterEach(async () => {
    await child.stop();
    await rm(folder, { recursive: true, force: true });
  });

  it.each([
    ['app.close()', (app: Child) => app.send('close'), { code: 0, signal: null }],
    ['a signal, with enableShutdownHooks', (app: Child) => app.kill('SIGTERM'), { code: null, signal: 'SIGTERM' }],
  ])('%s: keeps serving, lets holders finish, times out waiters, and exits', async (_, stop, expectedExit) => {
    await waitForEvent('run long');
    await waitForEvent('ready');
    child.send('wait');
    await waitForEvent('second waits');
    stop(child);

    await waitForEvent('server closed');
    const order = child.messages
      .slice(child.messages.indexOf('second waits') + 1)
      .filter((event) => !event.startsWith('holder response'));
    expect(order).toEqual([
      'run short',
      'end short',
      'still served: 200 done short',
      'waiter response: LOCK_TIMEOUT',
      'end long',
      'server closed',
    ]);
    await waitForEvent('holder response: 200 done long');
    expect(child.messages).not.toContain('background done');
    child.send('end background');
    expect(await child.exited).toEqual(expectedExit);
    expect(child.messages.slice(-2)).toEqual(['background done', 'modules shut down']);
  });
});
