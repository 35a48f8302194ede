import { Bank } from './bank.js';

describe('the bank', () => {
  const stale = { key: 'k', register: 'fenced', token: '5' } as const;
  const present = { key: 'k', register: 'fenced', token: '6' } as const;

  it('loses what a stale holder overwrites where no token is asked for', () => {
    const bank = new Bank();
    bank.serve({ key: 'k', register: 'plain', value: 1 });
    bank.serve({ key: 'k', register: 'plain', value: 1 });
    expect(bank.lost('plain')).toBe(1);
  });

  it('refuses a token smaller than one it has seen, also one that only read', () => {
    const bank = new Bank();
    expect(bank.serve(stale)).toEqual({ value: 0 });
    expect(bank.serve(present)).toEqual({ value: 0 });
    expect(bank.serve({ ...stale, value: 1 })).toEqual({ refused: true });
    expect(bank.serve({ ...present, value: 1 })).toEqual({ value: 1 });
    expect([bank.lost('fenced'), bank.staleRefused]).toEqual([0, 1]);
  });

  it('counts who has read a key', () => {
    const bank = new Bank();
    bank.serve({ key: 'k', register: 'plain' });
    bank.serve({ key: 'k', register: 'plain', value: 1 });
    bank.serve({ key: 'other', register: 'plain' });
    expect([bank.readers('k'), bank.allReaders()]).toEqual([1, 2]);
  });
});
