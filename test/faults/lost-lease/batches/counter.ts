import { Inject, Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { DECLINED, type TestClient } from '../../../support/fencing/rules/rule.js';

export const CLIENT = Symbol('client');

/** A call has one item, which raises its own decimal digit of a balance. So the balance shows how often each is stored. */
export interface Item {
  readonly digit: number;
  readonly isBad?: boolean;
  /** A function, because a run does not repeat once an object in its items has changed. */
  readonly slowWork?: () => Promise<void>;
}

export const toResult = ({ digit }: Item): string => `raised digit ${digit}`;

const OPTIONS = { transaction: true, batch: 10 } as const;

@Injectable()
export class Counter {
  /** The digits of each run, by account. */
  readonly runs = new Map<number, number[][]>();

  constructor(@Inject(CLIENT) private readonly client: TestClient) {}

  /** No jump of the clock ends this wait. */
  @Locked('item:<id>', { ...OPTIONS, wait: '1h' })
  raise(id: number, items: readonly Item[]): Promise<string[]> {
    return this.run(id, items);
  }

  /** Each jump of the clock passes this wait before it reaches another timer of the lease. */
  @Locked('item:<id>', { ...OPTIONS, wait: '20s', onLost: 'throw' })
  raiseImpatiently(id: number, items: readonly Item[]): Promise<string[]> {
    return this.run(id, items);
  }

  private async run(id: number, items: readonly Item[]): Promise<string[]> {
    this.runs.set(id, [...(this.runs.get(id) ?? []), items.map(({ digit }) => digit)]);
    const balance = Number(await this.client.read(id));
    await items[0]?.slowWork?.();
    await this.client.write(
      id,
      items.reduce((sum, { digit }) => sum + 10 ** digit, balance),
    );
    if (items.some(({ isBad }) => isBad)) throw DECLINED;
    return items.map(toResult);
  }
}
