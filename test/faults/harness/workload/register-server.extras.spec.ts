import { RegisterServer } from './register-server.js';

describe('the register server', () => {
  const stale = { key: 'k', register: 'fenced', token: '5' } as const;
  const current = { key: 'k', register: 'fenced', token: '6' } as const;

  it('loses an update when a stale holder overwrites the plain register', () => {
    const registers = new RegisterServer();
    registers.serve({ key: 'k', register: 'plain', value: 1 });
    registers.serve({ key: 'k', register: 'plain', value: 1 });
    expect(registers.lost('plain')).toBe(1);
  });

  it('rejects a stale token after a newer token was used, even for a read', () => {
    const registers = new RegisterServer();
    expect(registers.serve(stale)).toEqual({ value: 0 });
    expect(registers.serve(current)).toEqual({ value: 0 });
    expect(registers.serve({ ...stale, value: 1 })).toEqual({ refused: true });
    expect(registers.serve({ ...current, value: 1 })).toEqual({ value: 1 });
    expect([registers.lost('fenced'), registers.staleRefused]).toEqual([0, 1]);
  });

  it('counts the reads of each key', () => {
    const registers = new RegisterServer();
    registers.serve({ key: 'k', register: 'plain' });
    registers.serve({ key: 'k', register: 'plain', value: 1 });
    registers.serve({ key: 'other', register: 'plain' });
    expect([registers.countReads('k'), registers.countAllReads()]).toEqual([1, 2]);
  });
});
