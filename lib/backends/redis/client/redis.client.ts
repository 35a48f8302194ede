/** The commands that run a Lua script, on a single server or a cluster. */
export interface ScriptClient {
  evalsha(sha: string, keyCount: number, ...rest: (string | number)[]): Promise<unknown>;
  eval(source: string, keyCount: number, ...rest: (string | number)[]): Promise<unknown>;
}

/** Runs scripts, and tells when it can. */
export interface ScriptSender extends ScriptClient {
  /** Resolves when commands can be sent. Rejects with the error of the last connection attempt. */
  ready(): Promise<void>;
}

/**
 * Declared as a method, whose parameters are bivariant, so that each listener can specify the argument types of its
 * event.
 */
type Listener = { handle(...args: unknown[]): void }['handle'];

/** The subset of the ioredis API that the backend uses. Both `Redis` and `Cluster` implement it. */
export interface RedisClient extends ScriptClient {
  readonly isCluster: boolean;
  /** `ready` when commands can be sent; `end` when the client no longer reconnects automatically. */
  readonly status: string;
  readonly options: {
    readonly keyPrefix?: string | undefined;
    readonly db?: number | undefined;
    /** Whether the driver sends INFO on each new connection. */
    readonly enableReadyCheck?: boolean | undefined;
    /** Whether the driver resends the commands that were in flight when a connection was lost. */
    readonly autoResendUnfulfilledCommands?: boolean | undefined;
    readonly host?: string | undefined;
    readonly port?: number | undefined;
    readonly path?: string | undefined;
    readonly tls?: unknown;
    /** The name of the master, when Sentinel is used. */
    readonly name?: string | undefined;
    readonly sentinels?: unknown;
  };
  connect(): Promise<unknown>;
  /** @param reconnect whether to connect again afterwards */
  disconnect(reconnect?: boolean): void;
  quit(): Promise<unknown>;
  on(event: string, listener: Listener): unknown;
  off(event: string, listener: Listener): unknown;
  call(command: string, ...args: (string | number)[]): Promise<unknown>;
  subscribe(...channels: string[]): Promise<unknown>;
  /** Only present on a cluster client. */
  nodes?(role: 'master'): readonly RedisClient[];
}
