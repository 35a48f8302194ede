import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';
import { IS_FULL_RUN } from '../../../support/rounds.js';

/** These modes change the meaning of the backend's statements. */
const CONFLICTING_MODES = ['ORACLE', 'EMPTY_STRING_IS_NULL', 'HIGH_NOT_PRECEDENCE'];
const HARMLESS_MODES = [
  ...['', 'ANSI', 'DB2', 'MAXDB', 'MSSQL', 'MYSQL323', 'POSTGRESQL', 'TRADITIONAL'],
  'NO_AUTO_VALUE_ON_ZERO,NO_UNSIGNED_SUBTRACTION,ONLY_FULL_GROUP_BY,PAD_CHAR_TO_FULL_LENGTH,TIME_ROUND_FRACTIONAL',
];
const OPTIONS = { wait: '20s' } as const;

describe('mariadb: locks work with any sql_mode, and with sql_safe_updates', () => {
  let fixture: SqlFixture;

  beforeAll(async () => void (fixture = await SqlFixture.start('mariadb')), 120_000);
  afterAll(() => fixture.stop());

  it.each([
    ...[...CONFLICTING_MODES, ...(IS_FULL_RUN ? HARMLESS_MODES : [])].map((mode) => [mode, 'OFF']),
    ['', 'ON'],
    ['ORACLE', 'ON'],
  ])(
    '%p, safe updates %s',
    async (mode, safeUpdates) => {
      // The admin's own connection must exist first, so that it keeps the default mode.
      await fixture.clear();
      await fixture.sql(`SET GLOBAL sql_mode = '${mode}', GLOBAL sql_safe_updates = ${safeUpdates}`);
      const [first, second] = [fixture.locker(), fixture.locker()];

      const holder = await first.acquire('order', OPTIONS);
      expect(await second.tryAcquire('order')).toBeUndefined();
      const waiting = second.acquire('order', OPTIONS);
      await fixture.untilQueued('order', 1);
      expect(await holder.release()).toEqual({ released: true });
      const writer = await waiting;
      expect(writer.token).toBeGreaterThan(holder.token);

      const reading = first.acquire('order', { ...OPTIONS, mode: 'shared' });
      await fixture.untilHasWaiter('order');
      expect(await writer.release()).toEqual({ released: true });
      const readers = [await reading, await second.acquire('order', { ...OPTIONS, mode: 'shared' })];
      for (const reader of readers) expect(await reader.release()).toEqual({ released: true });

      // Concurrent calls open the other connections of the pool, and use batches.
      const keys = Array.from({ length: 20 }, (_, i) => `key ${String(i)}`);
      await Promise.all(keys.map((key) => first.using(key, { ...OPTIONS, awaitRelease: true }, () => undefined)));
      expect(await fixture.countHeld()).toBe(0);

      const mark = `mark ${mode} ${safeUpdates}`;
      expect(await first.marks!.replace(mark, undefined, '')).toBe(true);
      expect(await first.marks!.read(mark)).toMatchObject({ text: '' });
      await Promise.all([first.close(), second.close()]);

      await fixture.purgeAsIfIdle('nestjs_locked');
      expect(await fixture.count("name LIKE 'key%'")).toBe(0);
    },
    60_000,
  );
});
