import { MessageChannel } from 'node:worker_threads';
import { collectVotes } from '../../../../lib/backends/redis/quorum/votes.js';
import { blockEventLoop } from '../../../../lib/testing/conformance/rule-context.js';

describe('a poll of several servers', () => {
  it('counts an answer that came while this process stood still', async () => {
    const { port1: server, port2: client } = new MessageChannel();
    const answer = new Promise<string>((resolve) => client.once('message', resolve));
    const polled = collectVotes([answer], {
      decide: ([vote]) => vote,
      deadline: performance.now() + 5,
      timeoutError: () => 'silent',
    });
    server.postMessage('yes');
    blockEventLoop(50);
    expect((await polled).verdict).toEqual({ answer: 'yes' });
    client.close();
  });

  it('counts silence as a failure', async () => {
    const silent = new Promise<string>(() => undefined);
    const rules = {
      decide: ([vote]: readonly unknown[]) => vote,
      deadline: performance.now() + 5,
      timeoutError: () => 'silent',
    };
    expect((await collectVotes([silent], rules)).verdict).toEqual({ failure: 'silent' });
  });
});
