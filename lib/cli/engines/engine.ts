import type { Finding } from '../doctor/finding.js';

export type BackendOptions = Readonly<Record<string, string | undefined>>;

export interface EngineTarget {
  readonly url: string;
  readonly options: BackendOptions;
}

/**
 * What the command line knows about one kind of server, beyond the `LockBackend` interface. Every member is optional,
 * and a backend without an entry still works. Import drivers only inside the methods.
 */
export interface Engine {
  /** The backend flags that apply. By default, all are passed on, and the backend rejects those that it does not know. */
  readonly flags?: readonly string[];
  /** The backend's own warnings that repeat a finding of `doctor`, by the name of that finding. */
  readonly warnings?: Readonly<Record<string, RegExp>>;
  /** Names the location of the locks, if the URL has no host. */
  locate?(url: string): string;
  /** Runs before the backend is used, and throws a CliError if it must not be. */
  verify?(target: EngineTarget, access: 'inspect' | 'lock'): Promise<void> | void;
  /** Checks the server's eviction policy and durability for `doctor`. */
  checkSettings?(target: EngineTarget): Promise<Finding[]>;
  /** Returns the statements that `schema` prints, without semicolons. */
  createDdl?(target: EngineTarget, includesFences: boolean): Promise<string[]>;
}
