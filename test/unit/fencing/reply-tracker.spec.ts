import timers from 'node:timers';
import { jest } from '@jest/globals';

afterEach(() => jest.restoreAllMocks());

it('does not wait for a fake setImmediate that was installed before the import', async () => {
  jest.spyOn(timers, 'setImmediate').mockImplementation(() => ({}) as never);
  const { ReplyTracker } = await import('../../../lib/fencing/transaction/statements/reply.tracker.js');
  const tracker = new ReplyTracker('mysql', true);
  await tracker.send('DELETE FROM t', [], () => Promise.resolve());
  expect((await tracker.waitOneTurn())()).toMatchObject({ returnedWithReply: false });
});
