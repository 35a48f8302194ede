import { toBackendError } from '../../../../lib/backends/redis/client/redis.errors.js';

describe('toBackendError()', () => {
  it('says that the cure for CROSSSLOT moves the locks', () => {
    const { message } = toBackendError(new Error("CROSSSLOT Keys in request don't hash to the same slot"));
    expect(message).toMatch(/`keyOf`.*stop the old processes first/);
  });

  it("does not blame a Sentinel for the user's `commandTimeout`", () => {
    expect(toBackendError(new Error('Command timed out')).message).not.toContain('Sentinel');
  });
});
