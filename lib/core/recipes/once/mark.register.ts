import type { LockerContext } from '../../lease/context.js';
import { type Mark, readMark, writeMark } from './mark.js';

/** A mark as it stood in the store. */
export interface FoundMark {
  readonly mark: Mark;
  readonly text: string | undefined;
  /** The store's clock, in ms since 1970. */
  readonly now: number;
}

/** Where the mark of one key stands. Whoever changes it says what he has found there. */
export class MarkRegister {
  constructor(
    private readonly context: LockerContext,
    readonly key: string,
  ) {}

  async look(): Promise<FoundMark> {
    const { text, now } = await this.context.store.readMark(this.key);
    return { mark: readMark(this.key, text), text, now };
  }

  /** @returns the new text; `undefined`: somebody else has changed the mark */
  async put(found: string | undefined, mark: Mark, keepMs?: number): Promise<string | undefined> {
    const text = writeMark(mark);
    return (await this.context.store.replaceMark(this.key, found, text, keepMs)) ? text : undefined;
  }

  /**
   * Puts it there whatever the store says meanwhile: a lease may end, but what was done must be known.
   *
   * @returns `false`: somebody else has begun since
   * @throws LockBackendError, LockShutdownError when the store is closed before it has answered
   */
  async putAtLast(found: string, mark: Mark, label: string, keepMs?: number): Promise<boolean> {
    const { background } = this.context.store;
    const attempt = async (): Promise<boolean> => (await this.put(found, mark, keepMs)) !== undefined;
    const report = (error: unknown): void => this.context.telemetry.trouble(label, error);
    return await background.track(background.retryUntilClosed(attempt, report));
  }
}
