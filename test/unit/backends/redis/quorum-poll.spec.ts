import { MessageChannel } from 'node:worker_threads';
import { poll } from '../../../../lib/backends/redis/quorum/poll.js';
import { block } from '../../../../lib/testing/conformance/backend-suite.scene.js';

describe('a poll of several servers', () => {
  it('counts an answer that came while this process stood still', async () => {
    const { port1: server, port2: client } = new MessageChannel();
    const answer = new Promise<string>((resolve) => client.once('message', resolve));
    const polled = poll([answer], { judge: ([vote]) => vote, until: performance.now() + 5, silence: () => 'silent' });
    server.postMessage('yes');
    block(50);
    expect((await polled).verdict).toEqual({ answer: 'yes' });
    client.close();
  });

  it('counts silence as a failure', async () => {
    const silent = new Promise<string>(() => undefined);
    const rules = {
      judge: ([vote]: readonly unknown[]) => vote,
      until: performance.now() + 5,
      silence: () => 'silent',
    };
    expect((await poll([silent], rules)).verdict).toEqual({ failure: 'silent' });
  });
});
