import { ContendedKeys } from '../pool/contended-keys.js';
import { NEXT } from '../table/lock-row.js';
import {
  type Grant,
  type Listener,
  type LockTable,
  type Return,
  type Returned,
  type Row,
  type Sent,
  type Word,
} from '../table/lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { wordIn } from '../waiting/polling.js';
import { aheadOf, hasQueue } from '../table/queue.js';
import type { MariadbBatches } from './mariadb.batches.js';
import { type MysqlRunner, ROUNDS, rowOf } from './mysql.runner.js';
import { MysqlSharingTable } from './mysql.sharing-table.js';
import { nameOf, ROOM } from './owner-column.js';

/** MySQL has no notifications, so waiters poll. */
const DEAF: Listener = { hears: false, close: () => undefined };

/** The lock table of a MySQL or MariaDB: every statement is a transaction of its own. */
export class MysqlTable extends MysqlSharingTable implements LockTable {
  readonly #contended = new ContendedKeys();

  constructor(
    runner: MysqlRunner,
    marks: MarkTable,
    private readonly batches?: MariadbBatches,
  ) {
    super(runner, marks);
  }

  async acquire(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    joinsQueue = false,
  ): Promise<Grant | Row | undefined> {
    const name = nameOf(owner);
    const ended = name + NEXT;
    const isQuiet = !this.#contended.has(key);
    const taken = isQuiet && (await this.#take(key, ended, turns, leaseMs));
    if (taken) return taken;
    const lease = Math.ceil(leaseMs);
    const changes = [name, turns, name, turns, name, ended, ended, ended, name, lease, lease];
    const values = [...changes, key, name, ended, joinsQueue ? ROOM : 0];
    for (let round = 0; round < ROUNDS; round++) {
      // After a refused `take`, a caller that will not queue only needs to read the row.
      const isRefused = round === 0 && isQuiet && !joinsQueue;
      const grant = !isRefused && (await this.runner.grant('acquire', values, turns, leaseMs));
      if (grant) return grant;
      const [row] = await this.runner.rows('look', [key]);
      if (row === undefined) await this.runner.update('seeker', 'create', [key]);
      // Else it has become free in between, or our own request whose answer was lost has come through.
      else if (!ownerIn(row).startsWith(ended) && Number(row[0]) > 0) return rowOf(row);
    }
    return undefined;
  }

  async renew(key: string, owner: string, leaseMs: number): Promise<Sent | undefined> {
    const lease = Math.ceil(leaseMs);
    const { id, sent } = await this.runner.update('holder', 'renew', [lease, lease, key, nameOf(owner)]);
    return id === 1n ? sent : undefined;
  }

  async release(key: string, owner: string, { first, used, keepMs, again }: Return): Promise<Returned | undefined> {
    const name = nameOf(owner);
    const ended = name + NEXT;
    const passOn = async (): Promise<boolean> => {
      const last = again === undefined ? '' : nameOf(again) + NEXT;
      return (await this.runner.update('holder', 'passOn', [used, used, last, last, key, name, ended])).id === 1n;
    };
    if (keepMs <= 0) {
      if (this.#contended.has(key) && (await passOn())) return { wanted: false, isPassedOn: true };
      if (await this.#free(key, ended, used, first)) return { wanted: false };
      // Also for a contended key: a waiter may have joined since the first attempt, and `release` would erase its entry.
      if (await passOn()) return { wanted: false, isPassedOn: true };
    }
    const keep = Math.ceil(keepMs);
    const { id } = await this.runner.update('holder', 'release', [used, keep, keep, key, name]);
    return id === 0n ? undefined : { wanted: id === 2n };
  }

  async look(key: string): Promise<Row | undefined> {
    const [row] = await this.runner.rows('look', [key]);
    return row && rowOf(row);
  }

  async want(key: string, word: Word, owner?: string): Promise<Row | undefined> {
    this.#contended.add(key);
    const [found] = await this.runner.rows('look', [key]);
    const row = found && rowOf(found);
    if (found === undefined || row === undefined || row.remainingMs <= 0) return undefined;
    const names = ownerIn(found);
    if (owner !== undefined && hasQueue(names)) {
      const name = nameOf(owner);
      const ahead = aheadOf(name, names);
      if (names.includes(name)) return ahead < 0 ? undefined : { ...row, ahead };
      if (names.length <= ROOM) return undefined;
    }
    const { ms, enoughMs } = wordIn(row, word);
    if (row.wantedMs >= enoughMs && row.isWantedAlone) return row;
    return (await this.runner.update('seeker', 'want', [Math.ceil(ms), key])).id === 1n ? row : undefined;
  }

  async leave(key: string, owner: string): Promise<boolean> {
    const name = NEXT + nameOf(owner) + NEXT;
    return (await this.runner.update('seeker', 'leave', [name, key, name])).id === 1n;
  }

  listen(): Listener {
    return DEAF;
  }

  async purge(after: string): Promise<string | undefined> {
    const [row] = await this.runner.rows('slice', [after]);
    const to = (row?.[0] as Buffer | undefined)?.toString();
    await this.runner.update('seeker', 'purge', [after, to ?? null, to ?? null]);
    return to;
  }

  async ping(): Promise<void> {
    await this.runner.rows('ping', []);
  }

  async close(): Promise<void> {
    await this.runner.close();
  }

  async #take(key: string, owner: string, turns: number, leaseMs: number): Promise<Grant | undefined> {
    const hasWaited = this.batches?.shouldTake === true;
    const taken = hasWaited && (await this.batches.take(key, owner, turns, leaseMs));
    if (taken) return taken;
    const claim = [owner, turns, Math.ceil(leaseMs)];
    return await this.runner.grant('take', [key, ...claim, ...claim], turns, leaseMs, hasWaited);
  }

  async #free(key: string, owner: string, used: number, first: bigint | undefined): Promise<boolean> {
    const hasWaited = first !== undefined && this.batches?.shouldFree === true;
    if (hasWaited && (await this.batches.free(key, owner, first, used))) return true;
    return (await this.runner.update('holder', 'free', [used, key, owner], hasWaited)).id === 1n;
  }
}

function ownerIn(row: readonly unknown[]): string {
  return (row[5] as string | null) ?? '';
}
