import { type Claim, fetchClaims, getMessage } from './api.js';

/** Waits for a pause in typing. */
const DELAY_MS = 250;
/** A longer text cannot be a key, and may exceed the limit of a header. */
const MAX_KEY_LENGTH = 512;

/** Looks up the filter as the key of a claim. Claims cannot be listed, so they are not part of the state. */
export class ClaimSearch {
  /** The claims that were found, or why the search failed. */
  result: readonly Claim[] | string = [];
  #query = { backend: 'default', key: '' };
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Counts requests. The response to an earlier request never replaces that of a later one. */
  #sentCount = 0;
  #shownNumber = 0;

  constructor(private readonly onChange: () => void) {}

  select(backend: string, key: string): void {
    this.#query = { backend, key };
    this.result = [];
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.refresh(), DELAY_MS);
  }

  async refresh(): Promise<void> {
    const query = this.#query;
    if (query.key === '' || query.key.length > MAX_KEY_LENGTH) return;
    const number = ++this.#sentCount;
    const result = await fetchClaims(query.backend, query.key).catch(getMessage);
    if (query !== this.#query || number < this.#shownNumber) return;
    this.#shownNumber = number;
    this.result = result;
    this.onChange();
  }
}
