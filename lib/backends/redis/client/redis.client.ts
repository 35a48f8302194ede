/** The commands that run a Lua script, on a single server or a cluster. */
export interface ScriptClient {
  evalsha(sha: string, keyCount: number, ...rest: (string | number)[]): Promise<unknown>;
  eval(source: string, keyCount: number, ...rest: (string | number)[]): Promise<unknown>;
}

/** Takes whatever the event comes with: only types of methods let a listener say what that is. */
type Listener = { hear(...args: unknown[]): void }['hear'];

/** What locks need of a client: the names are those of ioredis, whose clients and clusters have all of it. */
export interface RedisClient extends ScriptClient {
  readonly isCluster: boolean;
  /** `ready` when commands can be sent, `end` when it will never connect again by itself. */
  readonly status: string;
  readonly options: {
    readonly keyPrefix?: string | undefined;
    readonly db?: number | undefined;
    readonly host?: string | undefined;
    readonly port?: number | undefined;
    readonly path?: string | undefined;
    /** Of the master that Sentinels name. */
    readonly name?: string | undefined;
    readonly sentinels?: unknown;
  };
  connect(): Promise<unknown>;
  /** @param reconnect whether it connects anew */
  disconnect(reconnect?: boolean): void;
  quit(): Promise<unknown>;
  on(event: string, listener: Listener): unknown;
  off(event: string, listener: Listener): unknown;
  call(command: string, ...args: (string | number)[]): Promise<unknown>;
  subscribe(...channels: string[]): Promise<unknown>;
  /** Only a cluster has them. */
  nodes?(role: 'master'): readonly RedisClient[];
}
