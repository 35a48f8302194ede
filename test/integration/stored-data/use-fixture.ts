import { Locker } from 'nestjs-locked/core';
import { backendFromUrl } from '../../support/clients/backend-from-url.js';
import type { BackendName, Stores } from './backends.js';
import { type Fixture, readFixture } from './fixture.js';
import { NAMESPACE } from './scenario.js';
import { SPEC_TIMEOUTS } from '../../support/timing/spec-timeouts.js';

/** The current code, on the data of one fixture. */
export interface Restored extends Pick<Fixture, 'results' | 'cache'> {
  readonly locker: Locker;
  readonly locksUrl: string;
  readonly fencesUrl: string;
}

export type GetRestored = () => Restored;

/** Restores a fixture for the tests of the enclosing block, as if it had been recorded `offsetMs` from now. */
export function useFixture(
  getStores: () => Stores,
  backend: BackendName,
  format: number,
  offsetMs: number,
): GetRestored {
  let restored: Restored;

  beforeAll(async () => {
    const { locks, fences } = getStores();
    const fixture = await readFixture(format, backend, Date.now() + offsetMs);
    await locks.restore(fixture.locks);
    await fences?.restore(fixture.fences);

    const locker = new Locker(await backendFromUrl(locks.url), { ...SPEC_TIMEOUTS, namespace: NAMESPACE });
    const { results, cache } = fixture;
    restored = { results, cache, locker, locksUrl: locks.url, fencesUrl: (fences ?? locks).url };
  });
  afterAll(() => restored.locker.close());

  return () => restored;
}
