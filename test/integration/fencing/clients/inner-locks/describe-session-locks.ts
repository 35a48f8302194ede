import { detached } from 'nestjs-locked';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import type { useBank } from '../../../../support/fencing/bank.fixture.js';
import { type ServerEngine, UNCHANGED } from '../../../../support/fencing/rules/rule.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { type OpenSubject, type Query, useSubjects } from './subject.js';

const POSTGRES = {
  lock: 'SELECT pg_advisory_lock(7)::text',
  unlock: 'SELECT pg_advisory_unlock(7)',
  variants: [
    'SELECT pg_try_advisory_lock(7)',
    'select pg_catalog.PG_ADVISORY_LOCK_SHARED (7)::text',
    'UPDATE accounts SET balance = 0 WHERE pg_try_advisory_lock(id)',
  ],
};
const MYSQL = {
  lock: "SELECT GET_LOCK('invoices', 10)",
  unlock: "SELECT RELEASE_LOCK('invoices')",
  variants: ["do get_lock ('invoices', 0)", "UPDATE accounts SET balance = 0 WHERE GET_LOCK('invoices', 0)"],
};

/** The first balance stands for the number of the last invoice. */
async function takeNumber(query: Query): Promise<number> {
  const [row] = await query('SELECT balance FROM accounts WHERE id = 1');
  const next = Number(row?.['balance']) + 1;
  await query(`UPDATE accounts SET balance = ${next} WHERE id = 1`);
  return next;
}

export function describeSessionLocks(engine: ServerEngine, bank: ReturnType<typeof useBank>, open: OpenSubject): void {
  describe('a session lock', () => {
    const { lock, unlock, variants } = engine === 'postgres' ? POSTGRES : MYSQL;
    const warnings = captureWarnings();
    const start = useSubjects(open);

    async function takeLockedNumber(query: Query): Promise<number> {
      await query(lock);
      const number = await takeNumber(query);
      await query(unlock);
      return number;
    }

    it('is refused in an inner transaction and on the injected client, even if the error is caught', async () => {
      const { run, inner, query } = await start();
      const helpers: (() => Promise<unknown>)[] = [
        () => inner(takeLockedNumber),
        ...[lock, ...variants].map((sql) => () => query(sql)),
      ];
      for (const helper of helpers) {
        const call = run(() => takeNumber(query).then(helper).catch(String));
        await expect(call).rejects.toMatchObject(refusalOf('fencing-session-lock'));
        await expect(call).rejects.toThrow(/with a key in all code.* pg_advisory_xact_lock.*detached\(\)/);
      }
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('is only a warning if `strict` allows it', async () => {
      const { run, inner } = await start(undefined, { strict: { allow: ['fencing-session-lock'] } });
      expect(await run(() => inner(takeLockedNumber))).toBe(101);
      // A call site warns only once, so a later client in the same spec gets no warning.
      for (const warning of warnings) expect(warning).toContain('took a session lock');
    });

    it('passes outside a fenced transaction, and in detached()', async () => {
      const { run, inner } = await start();
      const numbers = [await inner(takeLockedNumber), await run(() => detached(() => inner(takeLockedNumber)))];
      expect([numbers, warnings]).toEqual([[101, 102], []]);
    });

    it('is not seen in quoted text or in a comment', async () => {
      const { run, query } = await start();
      const text = 'pg_advisory_lock(7) or GET_LOCK(7)';
      expect(await run(() => query(`SELECT '${text}' AS hint /* ${text} */`))).toEqual([{ hint: text }]);
    });

    if (engine === 'postgres') {
      it('can be replaced with pg_advisory_xact_lock, which gives each of four invoices its own number', async () => {
        const { run, inner } = await start();
        const issue = () =>
          inner((query) => query('SELECT pg_advisory_xact_lock(7)::text').then(() => takeNumber(query)));
        const numbers = await Promise.all(['a', 'b', 'c', 'd'].map((key) => run(issue, key)));
        expect([numbers.sort(), warnings]).toEqual([[101, 102, 103, 104], []]);
      });
    }
  });
}
