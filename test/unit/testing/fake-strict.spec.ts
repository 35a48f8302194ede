import type { LockService } from 'nestjs-locked';
import { guard } from 'nestjs-locked/fencing';
import { FakeLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { captureWarnings } from '../../support/capture-warnings.js';
import { refusalOf } from '../../support/refusal-of.js';

const ID = 'fencing-guard-outside-transaction';
const warnings = captureWarnings();

/** Calls guard() on an imitation of PostgreSQL, whose second statement shows that no transaction is open. */
function guardOutsideTransaction(locks: LockService): Promise<void> {
  const rowCounts = [1, 0];
  return locks.using('key', (lease) => guard(lease, () => Promise.resolve(rowCounts.shift()!), { engine: 'postgres' }));
}

describe('the option `strict` of fake locks', () => {
  it('is on by default, on every backend', async () => {
    const { locks } = provideFakeLocks('ledger');
    await expect(guardOutsideTransaction(locks)).rejects.toMatchObject(refusalOf(ID));
    await expect(guardOutsideTransaction(locks.on('ledger'))).rejects.toMatchObject(refusalOf(ID));
  });

  it('turns a refusal into a warning', async () => {
    await guardOutsideTransaction(provideFakeLocks({ strict: { allow: [ID] } }).locks);
    await guardOutsideTransaction(provideFakeLocks('ledger', { strict: { allow: [ID] } }).locks.on('ledger'));
    await guardOutsideTransaction(new FakeLocks({ strict: false }).locks);
    expect(warnings[0]).toContain('guard() ran outside a transaction');
  });

  it.each([
    [[{ strict: { allow: ['typo'] } }], /unknown ID 'typo'/],
    [[{ wait: 0 }], /`wait`.*Valid options: strict/],
    [[{ strict: false }, 'ledger'], /`name` must be a non-empty string/],
  ])('refuses the arguments %j', (args, message) => {
    expect(() => provideFakeLocks(...(args as string[]))).toThrow(message);
  });
});
