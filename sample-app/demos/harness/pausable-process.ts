import type { StaleWrite } from './parent.js';
import { DemoProcess } from './demo-process.js';

/** A process reports "paused" just before it stops itself, so the first SIGCONT may arrive too early. */
const RESUME_RETRY_MS = 50;

/** A child process that has a `PauseSubscriber`. */
export class PausableProcess extends DemoProcess {
  private staleWrite: Promise<StaleWrite> | undefined;

  /** Makes the process pause just before its next transaction begins, and resolves when it has paused. */
  async pause(): Promise<void> {
    const paused = this.waitForStatus('paused');
    // Listen from now on, because the outcome can arrive before resume() is called. resume() reports a rejection.
    this.staleWrite = this.waitForStatus('written', 'refused');
    this.staleWrite.catch(() => undefined);
    // The callback suppresses the 'error' event if the process has exited. In that case, `paused` rejects.
    this.child.send('pause', () => undefined);
    await paused;
  }

  /** Resumes the process, and resolves with the outcome of the transaction that the pause delayed. */
  async resume(): Promise<StaleWrite> {
    if (!this.staleWrite) throw new Error('resume() was called before pause().');
    // The process needs the signal even if it has already reported the outcome.
    this.child.kill('SIGCONT');
    const retryTimer = setInterval(() => this.child.kill('SIGCONT'), RESUME_RETRY_MS);

    try {
      return await this.staleWrite;
    } finally {
      clearInterval(retryTimer);
    }
  }
}
