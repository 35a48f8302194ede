import { AbandonedSessions } from '../../../../lib/backends/sql/pool/abandoned-sessions.js';
import { systemClock } from '../../../../lib/core/util/clock.js';

const AGE_MS = 60_000;

/** The session IDs count from 1. */
function abandon(sessions: AbandonedSessions, ...subjects: string[]): AbandonedSessions {
  for (const [index, subject] of subjects.entries()) {
    sessions.recordStart();
    sessions.recordEnd({ sessionId: index + 1, subject, sentAt: systemClock.mono() - AGE_MS });
  }
  return sessions;
}

describe('AbandonedSessions', () => {
  it('blocks only the key that they wait for, however many they are', () => {
    const sessions = abandon(new AbandonedSessions(2), 'a', 'a');
    sessions.recordStart();
    expect([sessions.blocks('a'), sessions.blocks('b')]).toEqual([true, false]);
  });

  it('counts the sessions of several keys against the pool, together with the running statements', () => {
    const sessions = abandon(new AbandonedSessions(2), 'a', 'b');
    expect(sessions.blocks('c')).toBe(false);
    sessions.recordStart();
    expect(sessions.blocks('c')).toBe(true);
    sessions.recordEnd();
    expect(sessions.blocks('c')).toBe(false);
  });

  it('forgets a session that has ended, or whose ID belongs to a younger statement', async () => {
    const sessions = abandon(new AbandonedSessions(5), 'running', 'reused', 'ended');
    await sessions.refresh(() =>
      Promise.resolve([
        ['1', String(AGE_MS)],
        ['2', '1000'],
      ]),
    );
    expect(['running', 'reused', 'ended'].map((key) => sessions.blocks(key))).toEqual([true, false, false]);
  });

  it('keeps a session that is abandoned while the server is being asked', async () => {
    const sessions = new AbandonedSessions(5);
    await sessions.refresh(() => {
      abandon(sessions, 'a');
      return Promise.resolve([]);
    });
    expect(sessions.blocks('a')).toBe(true);
  });
});
