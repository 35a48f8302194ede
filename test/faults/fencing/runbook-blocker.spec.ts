/* Runs the runbook's queries for the transaction that blocks a fenced write. */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { DataSource } from 'typeorm';
import { SqlServer } from '../../support/servers/sql-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const runbook = readFileSync('docs/operations/runbook.md', 'utf8');

it.each([
  ['postgres', 'PostgreSQL', 'pg_backend_pid()', 'SELECT pg_terminate_backend(<blocker>)'],
  ['mariadb', 'MariaDB', 'connection_id()', 'KILL <blocker>'],
] as const)(
  'the runbook finds and ends the idle transaction that blocks a row on %s',
  async (type, name, ownId, terminate) => {
    const query = new RegExp(`^-- ${name}\\n([^;]+);`, 'm').exec(runbook)?.[1] ?? '';
    expect(runbook).toContain(terminate);
    const server = await SqlServer.start(type);
    const source = new DataSource({ type, url: server.adminUrl, poolErrorHandler: () => undefined });
    try {
      await source.initialize();
      await source.query('CREATE TABLE fence (token int)');
      await source.query('INSERT INTO fence VALUES (1)');
      const paused = source.createQueryRunner();
      await paused.startTransaction();
      await paused.query('UPDATE fence SET token = 2');
      const [{ id }] = (await paused.query(`SELECT ${ownId} AS id`)) as [{ id: unknown }];
      const victim = source.query('UPDATE fence SET token = 3');

      let rows: { blocker: unknown }[] = [];
      await pollUntil('the blocker is found', async () => {
        // InnoDB refreshes these tables only if nobody has read them for 100 ms.
        await sleep(150);
        return (rows = await source.query(query)).length > 0;
      });
      expect(rows.map(({ blocker }) => String(blocker))).toEqual([String(id)]);
      await source.query(terminate.replace('<blocker>', String(id)));

      await victim;
      await paused.release();
    } finally {
      if (source.isInitialized) await source.destroy();
      await server.stop();
    }
  },
  120_000,
);
