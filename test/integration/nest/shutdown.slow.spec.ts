import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The application runs in a child process, so that the test can check that the process exits by itself. */
describe('shutdown of an application', () => {
  let folder: string;
  let child: ChildProcess;
  let events: string[];
  const waitForEvent = async (event: string): Promise<void> => {
    while (!events.includes(event)) await once(child, 'message');
  };

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'shutdown-'));
    events = [];
    // The child uses the built package, because Jest does not compile TypeScript for a child process.
    const program = join(process.cwd(), 'test/integration/nest/shutdown.child.mjs');
    child = fork(program, [join(folder, 'locks.db')], { execArgv: [] });
    child.on('message', (event: string) => events.push(event));
  });
  afterEach(async () => {
    child.kill('SIGKILL');
    await rm(folder, { recursive: true, force: true });
  });

  it.each([
    ['app.close()', (app: ChildProcess) => app.send('close'), { code: 0, signal: null }],
    [
      'a signal, with enableShutdownHooks',
      (app: ChildProcess) => app.kill('SIGTERM'),
      { code: null, signal: 'SIGTERM' },
    ],
  ])('%s: keeps serving, lets holders finish, times out waiters, and exits', async (_, stop, expectedExit) => {
    const exited = once(child, 'exit');
    await waitForEvent('run long');
    await waitForEvent('ready');
    child.send('wait');
    await waitForEvent('second waits');
    stop(child);

    await waitForEvent('server closed');
    const order = events
      .slice(events.indexOf('second waits') + 1)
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
    expect(events).not.toContain('background done');
    child.send('end background');
    expect(await exited).toEqual([expectedExit.code, expectedExit.signal]);
    expect(events.slice(-2)).toEqual(['background done', 'modules shut down']);
  });
});
