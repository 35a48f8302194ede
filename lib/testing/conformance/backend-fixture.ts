import type { LockBackend } from '../../core/contract/backend.js';

/** Connects the conformance suite to the backend under test. The suite requests a new fixture for each test. */
export interface BackendFixture {
  /** Creates another client of the same backend, as a separate process would. The suite closes the client. */
  open(): LockBackend;
  /** Tears down the fixture. Called after all of its clients have been closed. */
  close(): Promise<void>;
  /**
   * The shortest lease that is practical on this backend, in ms. Defaults to 300. Many tests wait for a lease to
   * expire.
   */
  readonly leaseMs?: number | undefined;
  /**
   * How long a test waits for a grant or a wake-up, in ms. Defaults to 15,000. If it is below the timeout of your test
   * runner, a failure names what the test was waiting for.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Counts the leftover entries of keys that are no longer held, excluding data that the backend keeps on purpose. The
   * suite expects 0.
   */
  residue?(): Promise<number>;
  /** Runs the backend's own cleanup, as if every free key had been idle for a long time. */
  purge?(): Promise<void>;
  /**
   * For session-based backends, whose holds last as long as the client stays connected. Simulates a network partition
   * of a client from `open()`: silently drops its traffic in both directions. Returns a function that ends the
   * partition.
   *
   * Omit it if holds expire when they are not renewed.
   */
  readonly silence?: ((client: LockBackend) => () => Promise<void>) | undefined;
  /**
   * Set to `true` if the backend's fencing tokens come from its own counter and not from its clock. Skips the test that
   * compares tokens with elapsed time.
   */
  readonly ownNumbers?: boolean | undefined;
}
