import { OvertakenError } from '../../../sql-common/diagnosis.js';
import type { Lane } from '../pool/lanes.js';
import { IDLE_MS } from '../table/lock-row.js';
import type { Grant, Holders, NextHolders, SharingTable, Standing } from '../table/lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { columnOf, isHashed, isLong, markOf } from './owner-column.js';
import { type MysqlRunner, ROUNDS, rowOf } from './mysql.runner.js';

/** The part of the lock table for readers and permits. */
export class MysqlSharingTable implements SharingTable {
  constructor(
    protected readonly runner: MysqlRunner,
    readonly marks: MarkTable,
  ) {}

  async share(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    givesWay: boolean,
  ): Promise<Grant | Standing | undefined> {
    // A second holder needs the table of marks, so it is prepared before the first grant.
    await this.marks.ready();
    const lease = Math.ceil(leaseMs);
    const values = [owner, owner, turns, turns, lease, lease, owner, key, Number(givesWay), owner];
    for (let round = 0; round < ROUNDS; round++) {
      const answer = (await this.runner.grant('share', values, turns, leaseMs)) ?? (await this.survey(key, 'seeker'));
      if (answer) return answer;
      await this.runner.update('seeker', 'create', [key]);
    }
    return undefined;
  }

  async survey(key: string, lane: Lane): Promise<Standing | undefined> {
    await this.marks.ready();
    const { answer, sent } = await this.runner.run(lane, 'survey', [markOf(key), key]);
    const [row] = answer as readonly (readonly unknown[])[];
    if (row === undefined) return undefined;
    const [column, first, expiresAt, text] = row.slice(5).map(String) as [string, string, string, string];
    const owner = isHashed(column) ? text : column;
    // Under READ UNCOMMITTED the server may show only one half of a change.
    if (columnOf(owner) !== column) throw new OvertakenError();
    const hasPlace = row[8] !== null;
    return { ...rowOf(row), sent, owner, firstToken: BigInt(first), expiresAt: Number(expiresAt), hasPlace };
  }

  async swap(key: string, seen: Standing, next: NextHolders, lane: Lane): Promise<boolean> {
    const { owner, expiresAt, turns } = next;
    const change = [turns, turns, expiresAt, columnOf(owner)];
    const where = [key, columnOf(seen.owner), seen.expiresAt];
    if (!isLong(owner)) return (await this.runner.update(lane, 'swap', [...change, ...where])).id === 1n;
    const mark = markOf(key);
    if (seen.hasPlace !== true) await this.marks.replace(mark, undefined, '', IDLE_MS);
    const values = [mark, ...change, owner, expiresAt + IDLE_MS, ...where];
    return (await this.runner.update(lane, 'swapLong', values)).id === 1n;
  }

  async ask(key: string, { owner }: Holders, ms: number): Promise<boolean> {
    return (await this.runner.update('seeker', 'ask', [Math.ceil(ms), key, columnOf(owner)])).id === 1n;
  }

  async withdraw(key: string, graceMs: number): Promise<void> {
    await this.runner.update('seeker', 'withdraw', [graceMs, key, graceMs]);
  }
}
