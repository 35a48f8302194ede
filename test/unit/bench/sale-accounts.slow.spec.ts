import { BUYER_CONSTRAINT, type Call, findDifferences } from '../../../bench/sql/sale/accounts.js';

const call = (buyer: string, outcome: Pick<Call, 'order' | 'error'>): Call => ({
  buyer,
  startedAt: 0,
  endedAt: 1,
  ...outcome,
});
const [FIRST, SECOND] = [call('buyer 1', { order: 1 }), call('buyer 2', { order: 2 })];
const REFUSED = call('bad 3', { error: `violates check constraint "${BUYER_CONSTRAINT}"` });
const STORED = { unitsSold: 2, buyersByOrder: new Map([FIRST, SECOND].map(({ buyer }, i) => [i + 1, buyer])) };

describe('the accounts of the sale benchmark', () => {
  it('add up if each good call has its own order, and each bad call failed on the constraint', () => {
    expect(findDifferences([SECOND, REFUSED, FIRST], STORED)).toEqual([]);
  });

  it.each([
    ['swapped results', [call('buyer 1', { order: 2 }), call('buyer 2', { order: 1 })], 'its own order (2 in all'],
    ['a missing result', [FIRST, call('buyer 2', {})], 'its own order (1 in all'],
    ["a good call with another's error", [FIRST, SECOND, { ...REFUSED, buyer: 'buyer 3' }], 'a good call failed'],
    ['a bad call that timed out', [FIRST, SECOND, { ...REFUSED, error: 'timeout' }], 'did not fail on the constraint'],
  ])('do not add up with %s', (_, calls, difference) => {
    expect(findDifferences(calls, STORED)).toEqual([expect.stringContaining(difference)]);
  });

  it('do not add up after a lost update', () => {
    expect(findDifferences([FIRST, SECOND], { ...STORED, unitsSold: 1 })).toEqual([
      '2 calls succeeded, but the stock fell by 1',
    ]);
  });

  it('do not add up if an order was stored twice', () => {
    const buyersByOrder = new Map(STORED.buyersByOrder).set(3, SECOND.buyer);
    expect(findDifferences([FIRST, SECOND], { ...STORED, buyersByOrder })).toEqual([
      '2 calls succeeded, but 3 orders exist',
    ]);
  });
});
