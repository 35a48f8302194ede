import type { Lane, Lanes } from '../pool/lanes.js';
import { type Grant, grantOf, type Row, type Sent } from '../table/lock-table.js';
import type { MysqlPool } from './mysql.pool.js';
import type { mysqlStatements } from './mysql.statements.js';

type Statements = ReturnType<typeof mysqlStatements>;

/** Attempts at a grant. A new key needs two, or three if its owner changes meanwhile. */
export const ROUNDS = 3;

/** Runs the statements of the lock table by name, and reads their answers. */
export class MysqlRunner {
  constructor(
    private readonly pool: MysqlPool,
    private readonly statements: Statements,
    private readonly lanes: Lanes,
  ) {}

  /** Runs a statement that returns the first token of a grant, or a number below 2 if it refuses. */
  async grant(
    statement: 'take' | 'acquire' | 'share',
    values: readonly unknown[],
    turns: number,
    leaseMs: number,
    hasWaited = false,
  ): Promise<Grant | undefined> {
    const { id: first, sent } = await this.update('seeker', statement, values, hasWaited);
    return first > 1n ? grantOf(first, sent, turns, leaseMs) : undefined;
  }

  async rows(statement: keyof Statements, values: readonly unknown[]): Promise<readonly (readonly unknown[])[]> {
    return (await this.run('seeker', statement, values)).answer as readonly (readonly unknown[])[];
  }

  /** `id`: what the statement has put into LAST_INSERT_ID(), 0 when it found no row. */
  async update(
    lane: Lane,
    statement: keyof Statements,
    values: readonly unknown[],
    hasWaited = false,
  ): Promise<{ readonly id: bigint; readonly sent: Sent }> {
    const { answer, sent } = await this.run(lane, statement, values, hasWaited);
    return { id: BigInt((answer as { readonly insertId: number | string }).insertId), sent };
  }

  /** @param hasWaited see {@link Lanes.run} */
  run(
    lane: Lane,
    statement: keyof Statements,
    values: readonly unknown[],
    hasWaited = false,
  ): ReturnType<MysqlPool['execute']> {
    return this.lanes.run(lane, () => this.pool.execute(this.statements[statement], values), hasWaited);
  }

  close(): Promise<void> {
    return this.pool.close();
  }
}

/** Reads a row of `look` or `survey`. */
export function rowOf([remainingMs, wantedMs, last, isShared, isWantedAlone]: readonly unknown[]): Row {
  return {
    remainingMs: Number(remainingMs),
    wantedMs: Number(wantedMs),
    last: BigInt(last as string),
    isShared: Number(isShared) === 1,
    isWantedAlone: Number(isWantedAlone) === 1,
  };
}
