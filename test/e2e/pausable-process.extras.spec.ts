import { EventEmitter } from 'node:events';
import { jest } from '@jest/globals';

/** Replaces the forked process, so that a test controls the order of its messages and its exit. */
class FakeChild extends EventEmitter {
  exitCode: number | null = null;
  signalCode: string | null = null;
  readonly signals: string[] = [];

  /** Like Node, reports a closed channel to the callback, or as an 'error' event if there is no callback. */
  send(_message: unknown, callback?: (error: Error) => void): void {
    if (this.exitCode === null && this.signalCode === null) return;
    if (callback) callback(new Error('Channel closed'));
    else this.emit('error', new Error('Channel closed'));
  }

  kill(signal: string): void {
    this.signals.push(signal);
  }

  exit(code: number | null, signal: string | null): void {
    this.exitCode = code;
    this.signalCode = signal;
    this.emit('exit', code, signal);
  }
}

let child: FakeChild;
jest.unstable_mockModule('node:child_process', () => ({ fork: () => (child = new FakeChild()) }));
const { PausableProcess } = await import('../../sample-app/demos/harness/pausable-process.js');

async function startPaused() {
  const worker = new PausableProcess('worker', {});
  const pausing = worker.pause();
  child.emit('message', 'paused');
  await pausing;
  return worker;
}

describe("a demo's child process", () => {
  it.each([
    [3, null, 'code 3'],
    [null, 'SIGBUS', 'signal SIGBUS'],
  ])('rejects a wait that starts after an exit with code %s and signal %s', async (code, signal, cause) => {
    const worker = new PausableProcess('worker', {});
    child.exit(code, signal);

    await expect(worker.ready()).rejects.toThrow(`The worker process exited with ${cause} before it reported "ready".`);
    await expect(worker.pause()).rejects.toThrow(`exited with ${cause} before it reported "paused".`);
  });

  it('rejects resume() if the process exited during the pause', async () => {
    const worker = await startPaused();
    child.exit(null, 'SIGKILL');

    await expect(worker.resume()).rejects.toThrow('exited with signal SIGKILL');
  });

  it('returns an outcome that arrived before resume(), and still sends SIGCONT', async () => {
    const worker = await startPaused();
    child.emit('message', 'refused');

    expect(await worker.resume()).toBe('refused');
    expect(child.signals).toEqual(['SIGCONT']);
  });

  it('returns an outcome that arrives after resume()', async () => {
    const resuming = (await startPaused()).resume();
    child.emit('message', 'written');

    expect(await resuming).toBe('written');
  });
});
