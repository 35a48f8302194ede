import { type CanActivate, UseGuards } from '@nestjs/common';
import { LockModule, LockService, memory } from 'nestjs-locked';
import { Gate } from '../../../support/gate.js';
import { Account, RECEIPT_PATTERN } from './account.js';
import type { Session } from './callers/caller.js';
import type { Cell } from './cells.js';
import { defineClass } from './define-class.js';
import { HANDLER_KEY, INNER_KEY } from './locks.js';

export const CONCURRENT_CALLS = 3;

/** What the calls of a cell have achieved. */
export interface Outcome {
  readonly balance: number;
  readonly coveredCharges: number;
  /** The different receipts in the replies. */
  readonly receipts: number;
}

export interface ClassNames {
  readonly handlerName: string;
  readonly serviceName: string;
}

/** Holds the requests back until all have arrived, so that they contend for the key. */
function createBarrier(): CanActivate {
  const gate = new Gate();
  let arrivals = 0;
  return {
    async canActivate() {
      if (++arrivals === CONCURRENT_CALLS) gate.open();
      await gate.pass();
      return true;
    },
  };
}

/** Starts an application for the cell, and makes concurrent calls. Rejects if a call fails or a key stays locked. */
export async function runCell({ result, lock, caller }: Cell, names: ClassNames): Promise<Outcome> {
  const account = new Account();
  const { providers = [], ...method } = lock.createHandler({
    result,
    account,
    serviceName: names.serviceName,
    isJob: caller.role === 'job',
    getApp: () => session.app,
  });
  const decorators = [...caller.getDecorators(result), UseGuards(createBarrier()), ...method.decorators];
  const handler = defineClass(names.handlerName, { ...method, decorators });
  const imports = [LockModule.forRoot({ backend: memory({ singleProcess: true }), strict: true })];
  const session: Session = await caller.start(handler, { imports, providers }, result);
  try {
    const replies = await Promise.all(Array.from({ length: CONCURRENT_CALLS }, () => session.call()));
    await account.settle();
    await session.app.get(LockService).using([HANDLER_KEY, INNER_KEY], () => undefined);
    const receipts = new Set(replies.join().match(RECEIPT_PATTERN)).size;
    return { balance: account.balance, coveredCharges: account.coveredCharges, receipts };
  } finally {
    await session.close();
  }
}
