import { AbandonedSessions } from '../../../../lib/backends/sql/pool/abandoned-sessions.js';
import { systemClock } from '../../../../lib/core/time/clock.js';

const AGE_MS = 60_000;

const acquire = (key: string) => ({ text: 'acquire', key });
const renew = (key: string) => ({ text: 'renew', key, isVital: true });

/** The session IDs count from 1. */
function abandon(sessions: AbandonedSessions, ...keys: string[]): AbandonedSessions {
  for (const [index, key] of keys.entries()) {
    sessions.recordStart();
    sessions.recordEnd({ sessionId: index + 1, query: acquire(key), sentAt: systemClock.mono() - AGE_MS });
  }
  return sessions;
}

describe('AbandonedSessions', () => {
  it('blocks only the key that they wait for, however many they are', () => {
    const sessions = abandon(new AbandonedSessions(2), 'a', 'a');
    sessions.recordStart();
    expect([sessions.blocks(acquire('a')), sessions.blocks(acquire('b'))]).toEqual([true, false]);
  });

  it('counts the sessions of several keys against the pool, together with the running statements', () => {
    const sessions = abandon(new AbandonedSessions(2), 'a', 'b');
    expect(sessions.blocks(acquire('c'))).toBe(false);
    sessions.recordStart();
    expect(sessions.blocks(acquire('c'))).toBe(true);
    sessions.recordEnd();
    expect(sessions.blocks(acquire('c'))).toBe(false);
  });

  it('admits vital statements for other keys to a full pool, until one with the same SQL is abandoned', () => {
    const sessions = abandon(new AbandonedSessions(2), 'a', 'b', 'c');
    expect([acquire('d'), renew('a'), renew('d')].map((query) => sessions.blocks(query))).toEqual([true, true, false]);
    sessions.recordStart();
    expect(sessions.blocks(renew('e'))).toBe(false);
    sessions.recordEnd({ sessionId: 4, query: renew('d'), sentAt: systemClock.mono() });
    expect(sessions.blocks(renew('e'))).toBe(true);
    expect(sessions.blocks({ text: 'ping', isVital: true })).toBe(false);
  });

  it('forgets a session that has ended, or whose ID belongs to a younger statement', async () => {
    const sessions = abandon(new AbandonedSessions(5), 'running', 'reused', 'ended');
    await sessions.refresh(() =>
      Promise.resolve([
        ['1', String(AGE_MS)],
        ['2', '1000'],
      ]),
    );
    expect(['running', 'reused', 'ended'].map((key) => sessions.blocks(acquire(key)))).toEqual([true, false, false]);
  });

  it('keeps a session that is abandoned while the server is being asked', async () => {
    const sessions = new AbandonedSessions(5);
    await sessions.refresh(() => {
      abandon(sessions, 'a');
      return Promise.resolve([]);
    });
    expect(sessions.blocks(acquire('a'))).toBe(true);
  });
});
