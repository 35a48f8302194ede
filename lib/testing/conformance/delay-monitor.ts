const CHECK_INTERVAL_MS = 10;

/** A time in which a test could not proceed. */
interface Delay {
  readonly ms: number;
  /** Completes the sentence "… for 400 ms". */
  readonly cause: string;
}

/**
 * Finds the longest delay of a test: a pause of this process, or a slow reply from the backend. After a long one,
 * `RuleContext` reports a failed test as inconclusive, because a correct backend could have failed too.
 */
export class DelayMonitor {
  #longest: Delay = { ms: 0, cause: '' };
  /** The time for which the test has blocked the event loop on purpose. */
  #plannedMs = 0;
  #checkedAt = 0;
  #timer: NodeJS.Timeout | undefined;

  start(): void {
    this.#checkedAt = this.#now();
    this.#timer = setInterval(() => this.#checkForPause(), CHECK_INTERVAL_MS).unref();
  }

  /** Also correct directly after a pause, before the timer has fired. */
  getLongest(): Delay {
    this.#checkForPause();
    return this.#longest;
  }

  async measure<T>(request: () => Promise<T>): Promise<T> {
    const sentAt = this.#now();
    const reply = await request();
    // A request also lasts as long as any pause during it.
    this.#checkForPause();
    const ms = this.#now() - sentAt;
    if (ms > this.#longest.ms + CHECK_INTERVAL_MS) this.#longest = { ms, cause: 'a reply of the backend was delayed' };
    return reply;
  }

  /** Returns a view of a hold or a mark store that measures the calls of the given methods. */
  measureCalls<T extends object>(target: T, methods: readonly (keyof T)[]): T {
    const get = (_view: T, name: PropertyKey): unknown => {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      const method = member.bind(target) as (...args: unknown[]) => Promise<unknown>;
      return methods.includes(name as keyof T) ? (...args: unknown[]) => this.measure(() => method(...args)) : method;
    };

    // The Proxy has an empty target, because it could not replace the methods of a frozen one.
    return new Proxy({} as T, { get, has: (_view, name) => name in target });
  }

  /** Simulates a process that is paused while a reply is in flight. This does not count as a delay. */
  blockEventLoop(ms: number): void {
    for (const until = performance.now() + ms; performance.now() < until;);
    this.#plannedMs += ms;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #checkForPause(): void {
    const now = this.#now();
    const ms = now - this.#checkedAt;
    this.#checkedAt = now;
    if (ms > this.#longest.ms) this.#longest = { ms, cause: 'this process was paused' };
  }

  #now(): number {
    return performance.now() - this.#plannedMs;
  }
}
