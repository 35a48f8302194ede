import { Locker } from '../../../../lib/core/index.js';
import { withSql } from '../../../support/clients/with-sql.js';
import { type Engine, SqlFixture } from '../../../support/fixtures/sql.fixture.js';
import { typeormAt } from '../../../support/clients/typeorm-at.js';

/** A single tick, which is long past. */
const SCHEDULE = { lastDue: () => 0, nextDue: () => undefined };

const BLOCK_RECORDS: Record<Engine, string[]> = {
  postgres: ['BEGIN', 'LOCK TABLE nestjs_locked_marks'],
  mariadb: ['LOCK TABLES nestjs_locked_marks WRITE'],
};

it.each<Engine>(['postgres', 'mariadb'])(
  '%s: jobs that are starting leave connections for other keys and for the health check',
  async (engine) => {
    const fixture = await SqlFixture.start(engine);
    const locker = new Locker(typeormAt({ url: fixture.server.url }), { heartbeat: false, operationTimeout: '1m' });
    try {
      const jobs = Array.from({ length: 40 }, (_, i) => locker.job(`tenant ${String(i)}`, SCHEDULE));
      await locker.jobStatus('tenant 0');
      const runs: string[] = [];
      let rings: Promise<void>[] = [];
      // The requests of the jobs stay in flight until this session ends.
      await withSql(fixture.server.adminUrl, async (admin) => {
        for (const statement of BLOCK_RECORDS[engine]) await admin(statement);
        rings = jobs.map((job) => job.ring(() => runs.push(job.key)));
        await locker.ping();
        expect(await locker.using('free', { wait: 0 }, () => 'ran')).toBe('ran');
        expect(runs).toEqual([]);
      });
      await Promise.all(rings);
      expect(runs.toSorted()).toEqual(jobs.map(({ key }) => key).toSorted());
    } finally {
      await locker.close();
      await fixture.stop();
    }
  },
  120_000,
);
