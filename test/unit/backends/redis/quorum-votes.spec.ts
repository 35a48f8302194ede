import { MessageChannel } from 'node:worker_threads';
import { collectVotes } from '../../../../lib/backends/redis/quorum/votes.js';
import { blockEventLoop } from '../../../support/timing/block-event-loop.js';

describe('collectVotes()', () => {
  it('counts a reply that arrived while the event loop was blocked', async () => {
    const { port1: server, port2: client } = new MessageChannel();
    const reply = new Promise<string>((resolve) => client.once('message', resolve));
    const votes = collectVotes([reply], {
      decide: ([vote]) => vote,
      deadline: performance.now() + 5,
      timeoutError: () => 'timeout',
    });
    server.postMessage('yes');
    blockEventLoop(50);
    expect((await votes).verdict).toEqual({ answer: 'yes' });
    client.close();
  });

  it('counts a missing reply as a failure', async () => {
    const noReply = new Promise<string>(() => undefined);
    const rules = {
      decide: ([vote]: readonly unknown[]) => vote,
      deadline: performance.now() + 5,
      timeoutError: () => 'timeout',
    };
    expect((await collectVotes([noReply], rules)).verdict).toEqual({ failure: 'timeout' });
  });
});
