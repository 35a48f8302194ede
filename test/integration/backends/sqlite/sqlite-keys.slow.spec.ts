import { EDGE_CASE_KEYS } from '../../../../lib/testing/conformance/edge-case-keys.js';
import { SQLITE_ENGINES } from '../../../support/clients/sqlite-engines.js';
import { LockFile, acquireOrFail, createAcquireRequest } from '../../../support/fixtures/sqlite-lock-file.js';

const COUNT = 10_000;

/** Returns COUNT keys: every edge-case key, plus concatenations that share a prefix, suffix or case-folded form. */
function generateKeys(): string[] {
  const short = EDGE_CASE_KEYS.filter((key) => Buffer.byteLength(key) < 200);
  const keys = new Set(EDGE_CASE_KEYS);
  for (const separator of ['', ':', ' ', '\u0301', '/']) {
    for (const head of short) {
      for (const tail of short) {
        if (keys.size === COUNT) return [...keys];
        keys.add(head + separator + tail);
      }
    }
  }
  throw new Error(`only ${keys.size} keys`);
}

describe.each(SQLITE_ENGINES)('sqlite on %s: edge-case keys', (engine) => {
  it(`stores ${COUNT} keys without a collision`, async () => {
    const file = await LockFile.create({ engine });
    const [one, two] = [file.open(), file.open()];
    const keys = generateKeys();
    for (const key of keys) await acquireOrFail(one, { key });
    expect(file.count('owner IS NOT NULL')).toBe(COUNT);
    expect(new Set(file.rows('SELECT name FROM nestjs_locked').flat())).toEqual(new Set(keys));
    for (const key of keys) expect(await two.acquire(createAcquireRequest({ key }))).toMatchObject({ busy: true });
    await file.remove();
  }, 60_000);
});
