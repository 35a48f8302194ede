import { randomUUID } from 'node:crypto';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import { SqlStage } from '../../support/stages/sql.stage.js';
import { granted } from '../../support/stages/sqlite.lock-file.js';

const WISH = { key: 'catalog', mode: 'shared', leaseMs: 60_000 } as const;

/** The names of several do not fit into the lock table, as it was made from the beginning. */
describe('mariadb: the table of marks, for keys that several share', () => {
  let stage: SqlStage;

  beforeEach(async () => {
    stage = await SqlStage.start('mariadb');
  }, 120_000);
  afterEach(() => stage.stop());

  it('is missed by the first of them, and by nobody who wants a key alone', async () => {
    await stage.sql('DROP TABLE nestjs_locked_marks');
    const backend = typeorm({ url: stage.server.url });
    const missing = { unprepared: true, message: expect.stringMatching(/table of marks does not exist.*CreateMarks/) };
    await expect(granted(backend, WISH)).rejects.toMatchObject(missing);
    const alone = await granted(backend, { key: 'catalog' });
    expect(await alone.release({ used: 1 })).toBe(true);
    await backend.close?.();
  });

  it('says so when it has no room for them', async () => {
    await stage.sql('ALTER TABLE nestjs_locked_marks MODIFY mark varchar(1000) CHARACTER SET ascii NOT NULL');
    const backend = typeorm({ url: stage.server.url });
    const share = async () => granted(backend, { ...WISH, owner: randomUUID() });
    const first = await share();
    const others = Promise.all(Array.from({ length: 30 }, share));
    await expect(others).rejects.toThrow(/too short for all who share a key.*mediumtext/);
    expect(await first.renew?.(WISH.leaseMs)).not.toBe(false);
    await backend.close?.();
  });

  it('keeps one text for a key, which ends a day after the last of them', async () => {
    const backend = typeorm({ url: stage.server.url });
    const shares = [await granted(backend, WISH), await granted(backend, WISH), await granted(backend, WISH)];
    for (const share of shares) expect(await share.release({ used: 1 })).toBe(true);
    const [mark, ...others] = await stage.sql('SELECT ends_at FROM nestjs_locked_marks');
    expect(others).toEqual([]);
    expect(Number(mark?.['ends_at']) - Date.now()).toBeGreaterThan(86_400_000);
    expect(Number(mark?.['ends_at']) - Date.now()).toBeLessThan(2 * 86_400_000);
    await backend.close?.();
  });
});
