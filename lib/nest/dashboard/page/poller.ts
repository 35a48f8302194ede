import { fetchState, getMessage, type State } from './api.js';

const INTERVAL_MS = 2_000;
/** After this time without a response, the page stops claiming to be live. */
const SLOW_AFTER_MS = 3_000;

/** Reads the state of one backend repeatedly, while the tab is visible and the user has not frozen the page. */
export class Poller {
  /** The last successful reading of `backend`. It is kept when a later request fails. */
  reading: { readonly state: State; readonly at: Date } | undefined;
  /** Why the last request failed. */
  error: string | undefined;
  isSlow = false;
  isFrozen = false;
  backend = 'default';
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Identifies the latest request. The responses to earlier ones are ignored. */
  #requestNumber = 0;
  /** When the next refresh was first due, by `performance.now()`. */
  #dueAt = 0;

  /** @param onRefresh called with each request */
  constructor(
    private readonly onChange: () => void,
    private readonly onRefresh: () => void,
  ) {
    document.addEventListener('visibilitychange', () => this.#poll());
  }

  select(backend: string): void {
    this.backend = backend;
    this.reading = undefined;
    this.error = undefined;
    void this.refresh();
    this.onChange();
  }

  toggleFreeze(): void {
    this.isFrozen = !this.isFrozen;
    if (this.isFrozen) this.#cancel();
    else this.#poll();
    this.onChange();
  }

  /**
   * Starts the interval again, because showing a reading with many rows takes long enough to interrupt a user who is
   * typing. A refresh that is already due is not postponed, so the delay is at most one interval.
   */
  postpone(): void {
    if (!this.reading || this.isSlow || performance.now() >= this.#dueAt) return;
    this.#cancel();
    this.#timer = setTimeout(() => this.#poll(), INTERVAL_MS);
  }

  async refresh(): Promise<void> {
    this.#cancel();
    const requestNumber = this.#requestNumber;
    this.#timer = setTimeout(() => {
      this.isSlow = true;
      this.onChange();
    }, SLOW_AFTER_MS);
    this.onRefresh();
    const result = await fetchState(this.backend).catch(getMessage);
    if (requestNumber !== this.#requestNumber) return;
    this.#cancel();
    this.error = typeof result === 'string' ? result : undefined;
    if (typeof result !== 'string') this.reading = { state: result, at: new Date() };
    this.#dueAt = performance.now() + INTERVAL_MS;
    this.#timer = setTimeout(() => this.#poll(), INTERVAL_MS);
    this.onChange();
  }

  #poll(): void {
    if (!this.isFrozen && !document.hidden) void this.refresh();
  }

  #cancel(): void {
    clearTimeout(this.#timer);
    this.#requestNumber++;
    this.isSlow = false;
  }
}
