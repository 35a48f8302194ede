import { inspect } from 'node:util';
import { isCrossSlot } from '../../../../lib/backends/redis/client/error.kinds.js';
import { toBackendError } from '../../../../lib/backends/redis/client/redis.errors.js';

describe('toBackendError()', () => {
  it('says that the cure for CROSSSLOT moves the locks', () => {
    const { message } = toBackendError(new Error("CROSSSLOT Keys in request don't hash to the same slot"));
    expect(message).toMatch(/`keyOf`.*stop the old processes first/);
  });

  it("treats the wording of Alibaba Cloud's proxy as CROSSSLOT", () => {
    const error = new Error("ERR 'EVALSHA' command keys must in same slot");
    expect(isCrossSlot(error)).toBe(true);
    expect(toBackendError(error)).toMatchObject({ message: expect.stringContaining('hash slots'), transient: false });
  });

  it("does not blame a Sentinel for the user's `commandTimeout`", () => {
    expect(toBackendError(new Error('Command timed out')).message).not.toContain('Sentinel');
  });
});

it.each([
  "ERR unknown command 'auth', with args beginning with: 'app' 'hunter2' ",
  'ERR unknown command `hello`, with args beginning with: `3`, `AUTH`, `app`, `hunter2`, ',
])('omits the arguments that the server quotes in %s', (reply) => {
  const text = inspect(toBackendError(new Error(reply)));
  expect(text).toContain('ERR unknown command');
  expect(text).not.toContain('hunter2');
});
