import { type Call, findViolations, NO_VIOLATIONS } from './history.js';

const NO_SALES = { sold: 0, saleIds: [] };

function held(token: number, startedAt: number, endedAt: number, fields: Partial<Call> = {}): Call {
  const hold = { token: String(token), startedAt, endedAt };
  return { kind: 'order', key: 'a', instance: 0, calledAt: startedAt, settledAt: endedAt, hold, ...fields };
}

const sale = (saleId: string, at: number, fields?: Partial<Call>): Call =>
  held(at, at, at + 1, { kind: 'sale', saleId, ...fields });
const failure = (code: string): Partial<Call> => ({ error: { code, message: '' } });

describe('the checker of the maintenance specs', () => {
  it('accepts consecutive holds, and concurrent holds of different keys', () => {
    const calls = [held(10, 5, 9), held(9, 0, 5), held(1, 2, 7, { key: 'b' })];
    expect(findViolations(calls, NO_SALES)).toEqual(NO_VIOLATIONS);
  });

  it.each([
    ['twoHolders', [held(1, 0, 9), held(2, 3, 4)]],
    ['tokensOutOfOrder', [held(2, 0, 1), held(2, 3, 4)]],
    ['lostLeases', [held(1, 0, 1, failure('LOCK_LOST'))]],
    ['repeatedTasks', [held(1, 0, 1, { kind: 'task' }), held(2, 3, 4, { kind: 'task' })]],
  ])('finds %s', (violation, calls) => {
    expect(findViolations(calls, NO_SALES)).toEqual({ ...NO_VIOLATIONS, [violation]: ['a'] });
  });

  it('finds a confirmed sale that is not stored, but accepts a failed one', () => {
    const calls = [sale('confirmed', 1), sale('failed', 3, failure('ECONNRESET'))];
    expect(findViolations(calls, NO_SALES).wrongSales).toEqual(['sale confirmed is missing']);
  });

  it('finds a lost update', () => {
    const { wrongSales } = findViolations([sale('x', 1), sale('y', 3)], { sold: 1, saleIds: ['x', 'y'] });
    expect(wrongSales).toEqual(['the counter is 1 after 2 sales']);
  });
});
