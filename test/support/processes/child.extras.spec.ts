import { Child } from './child.js';
import { CommandChild } from './command-child.js';
import { signalTree } from './signal-tree.js';

const SCRIPT = 'test/support/processes/echo.child.mjs';

interface Commands {
  echo(value: string): string;
  echoAfterNextCommand(value: string): string;
  fail(): never;
  crash(): never;
}

describe('Child', () => {
  let child: Child;

  beforeEach(() => {
    child = new Child(SCRIPT, ['a', 'b', 'c'], { name: 'echo' });
  });
  afterEach(() => child.stop());

  it('gives each message to one of several concurrent waits', async () => {
    const received = await Promise.all([child.receive(), child.receive(), child.receive()]);
    expect(received).toEqual(['a', 'b', 'c']);
  });

  it('keeps unread messages after the exit, and rejects a wait when none is left', async () => {
    expect(await child.receive({ matches: (message) => message === 'c' })).toBe('c');
    await child.stop();
    expect([await child.receive(), await child.receive()]).toEqual(['a', 'b']);
    await expect(child.receive()).rejects.toThrow('Process echo exited with SIGKILL before it sent a message.');
  });

  it('gives a late listener both earlier and later messages', async () => {
    await child.receive();
    const heard: unknown[] = [];
    child.onMessage((message) => heard.push(message));
    child.send({ command: 'echo', args: ['d'] });
    await child.until('four messages', () => child.messages.length === 4);
    expect(heard).toEqual(['a', 'b', 'c', { result: 'd' }]);
  });

  it('rejects a wait after its timeout', async () => {
    const receiving = child.receive({ matches: (message) => message === 'z', description: 'z', timeoutMs: 10 });
    await expect(receiving).rejects.toThrow('Process echo did not send z within 10 ms.');
  });

  it('says why a process could not start', async () => {
    const missing = new Child(SCRIPT, [], { execPath: 'test/support/processes/missing-node' });
    await expect(missing.receive()).rejects.toThrow('missing-node ENOENT');
  });

  it.each([
    ['SIGKILL', { code: null, signal: 'SIGKILL' }],
    ['SIGTERM', { code: 0, signal: null }],
  ] as const)('stops a paused process with %s, and can stop it again', async (signal, exit) => {
    await child.receive();
    signalTree(child.process, 'SIGSTOP');
    expect(child.isRunning).toBe(true);
    await child.stop(signal);
    expect(child.isRunning).toBe(false);
    await child.stop();
    expect(await child.exited).toEqual(exit);
  });

  it('refuses to send to a process that has exited', async () => {
    await child.stop();
    expect(() => child.send('late')).toThrow('Process echo has disconnected before "late" was sent.');
  });
});

describe('CommandChild', () => {
  let child: CommandChild<Commands>;

  beforeEach(() => {
    child = new CommandChild(SCRIPT, [], { name: 'echo', silent: true });
  });
  afterEach(() => child.stop());

  it('matches replies that arrive out of order', async () => {
    const calls = [child.call('echoAfterNextCommand', 'first'), child.call('echo', 'second')];
    expect(await Promise.all(calls)).toEqual(['first', 'second']);
    expect(child.messages.map(({ result }) => result)).toEqual(['second', 'first']);
  });

  it('rejects with the error of the command', async () => {
    await expect(child.call('fail')).rejects.toThrow('fail failed in process echo: The command has failed.');
  });

  it('rejects with the exit code and the output if the process crashes', async () => {
    await expect(child.call('crash')).rejects.toThrow(
      'Process echo exited with 3 before it sent the reply to crash.\nOut of luck.',
    );
  });
});
