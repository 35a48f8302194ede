import type { StaleWrite } from '../processes/parent.js';
import { Program } from './program.js';

/** It says that it stops just before it does: a first call may come too early to wake it. */
const WAKE_AGAIN_MS = 50;

/** A process with a `PauseSubscriber`. */
export class StoppableProgram<Role extends string> extends Program<Role> {
  /** Has it stop itself soon, between the grant of a lock and the BEGIN of its transaction; resolves when it has. */
  async pause(): Promise<void> {
    const paused = this.told('paused');
    this.child.send('pause');
    await paused;
  }

  /** Wakes it; resolves with what came of the transaction that it goes on with. */
  async wake(): Promise<StaleWrite> {
    const wake = setInterval(() => this.child.kill('SIGCONT'), WAKE_AGAIN_MS);
    try {
      return await this.told('written', 'refused');
    } finally {
      clearInterval(wake);
    }
  }
}
