// The shapes of database-writes.md, transaction-checklist.md, joined-methods.md, lock-service.md and manual-control.md.
import { Injectable } from '@nestjs/common';
import { afterCommit, currentLease, type Lease, Locked } from 'nestjs-locked';
import { slowWork } from '../run.js';
import { listShapes, Shape, Shapes } from './shape.js';

@Injectable()
class Transactions extends Shapes {
  @Shape('a method with a transaction')
  sell(id: number, name: string) {
    return this.shop.sell(id, name);
  }

  @Shape('a transaction on several keys that an inner method joins')
  @Locked((id: number) => [`order:${id}`, `item:${id}`], { transaction: true })
  async place(id: number, name: string) {
    await this.shop.sell(id, name);
    await this.lists.write(`order:${id}`, [...(await this.lists.read(`order:${id}`)), name]);
  }

  @Shape('a locked call in afterCommit()')
  @Locked('item:<id>', { transaction: true })
  async sellTwice(id: number, name: string) {
    await this.shop.sell(id, name);
    afterCommit(() => this.shop.sell(id, `${name} again`));
  }

  @Shape('fencedTransaction() in using()')
  inUsing(id: number, name: string) {
    return this.locks.using(`item:${id}`, (lease) => this.addInTransaction(lease, name));
  }

  @Shape('fencedTransaction() after acquire()', {
    immuneTo: { 'a shutdown': 'The lease outlasts the shutdown of all other modules, including the database client.' },
  })
  async afterAcquire(id: number, name: string) {
    const lease = await this.locks.acquire(`item:${id}`);
    try {
      await this.addInTransaction(lease, name);
    } finally {
      await lease[Symbol.asyncDispose]();
    }
  }

  @Shape('a read in one fencedTransaction() and a write in another')
  @Locked('item:<id>')
  async inTwoTransactions(id: number, name: string) {
    const lease = currentLease();
    const names = await this.lists.fencedTransaction(lease, () => this.lists.read(`item:${id}`));
    await slowWork();
    await this.lists.fencedTransaction(lease, () => this.lists.write(`item:${id}`, [...names, name]));
  }

  private async addInTransaction(lease: Lease, name: string) {
    await slowWork();
    await this.lists.fencedTransaction(lease, async () => {
      await this.lists.write(lease.key, [...(await this.lists.read(lease.key)), name]);
    });
  }
}

export const TRANSACTIONS = listShapes(Transactions);
