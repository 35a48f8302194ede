import { randomUUID } from 'node:crypto';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { acquireOrFail } from '../../support/fixtures/sqlite-lock-file.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

const SHARED_REQUEST = { key: 'catalog', mode: 'shared', leaseMs: 60_000 } as const;

/** A list of shared holders does not fit into the original schema of the lock table, so the marks table stores it. */
describe('mariadb: the marks table for shared locks', () => {
  let fixture: SqlFixture;

  beforeEach(async () => {
    fixture = await SqlFixture.start('mariadb');
  }, 120_000);
  afterEach(() => fixture.stop());

  it('is required by the first shared holder, but not by an exclusive holder', async () => {
    await fixture.sql('DROP TABLE nestjs_locked_marks');
    const backend = typeormAt({ url: fixture.server.url });
    const missing = {
      unprepared: true,
      message: expect.stringMatching(/marks table `nestjs_locked_marks` does not exist.*CreateMarks/),
    };
    await expect(acquireOrFail(backend, SHARED_REQUEST)).rejects.toMatchObject(missing);
    const exclusive = await acquireOrFail(backend, { key: 'catalog' });
    expect(await exclusive.release({ used: 1 })).toBe(true);
    await backend.close?.();
  });

  it('reports a column that is too short for the shared holders', async () => {
    await fixture.sql('ALTER TABLE nestjs_locked_marks MODIFY mark varchar(1000) CHARACTER SET ascii NOT NULL');
    const backend = typeormAt({ url: fixture.server.url });
    const share = async () => acquireOrFail(backend, { ...SHARED_REQUEST, owner: randomUUID() });
    const first = await share();
    const others = Promise.all(Array.from({ length: 30 }, share));
    await expect(others).rejects.toThrow(/too short for the list of shared holders.*mediumtext/);
    expect(await first.renew?.(SHARED_REQUEST.leaseMs)).not.toBe(false);
    await backend.close?.();
  });

  it('keeps one row per key, which expires a day after the last holder', async () => {
    const backend = typeormAt({ url: fixture.server.url });
    const shares = [
      await acquireOrFail(backend, SHARED_REQUEST),
      await acquireOrFail(backend, SHARED_REQUEST),
      await acquireOrFail(backend, SHARED_REQUEST),
    ];
    for (const share of shares) expect(await share.release({ used: 1 })).toBe(true);
    const [mark, ...others] = await fixture.sql('SELECT ends_at FROM nestjs_locked_marks');
    expect(others).toEqual([]);
    expect(Number(mark?.['ends_at']) - Date.now()).toBeGreaterThan(86_400_000);
    expect(Number(mark?.['ends_at']) - Date.now()).toBeLessThan(2 * 86_400_000);
    await backend.close?.();
  });
});
