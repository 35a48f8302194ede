import { answerTo, messagesOf } from './zookeeper-messages.js';
import { EchoStage, hear } from './echo.stage.js';
import { WholeMessages } from './whole-messages.js';

const REPLIES = [answerTo(1), answerTo(2, { body: Buffer.from('a text') }), answerTo(3)];

describe('reassembly of fragmented ZooKeeper messages', () => {
  it.each([1, 3, 4, 5, 20, 21, 1_000])('emits whole messages from chunks of %i bytes', (length) => {
    const sent = Buffer.concat(REPLIES);
    const messages = new WholeMessages();
    const passed: Buffer[] = [];
    for (let offset = 0; offset < sent.length; offset += length)
      passed.push(messages.with(sent.subarray(offset, offset + length)));
    expect(passed.flatMap(messagesOf)).toEqual(REPLIES);
    expect(messages.end()).toHaveLength(0);
  });

  it('emits an incomplete message when the connection ends', () => {
    const messages = new WholeMessages();
    expect(messages.with(answerTo(1).subarray(0, 7))).toHaveLength(0);
    expect(messages.end()).toEqual(answerTo(1).subarray(0, 7));
    expect(messages.end()).toHaveLength(0);
  });

  it('delivers whole messages through a proxy for a zookeeper: URL', async () => {
    const fixture = await EchoStage.start('zookeeper:');
    try {
      const client = await fixture.connect();
      client.write(answerTo(1).subarray(0, 4));
      await fixture.passedBy();
      client.write(answerTo(1).subarray(4));
      await hear(client);
      expect(fixture.echo.read).toEqual([answerTo(1).toString()]);
    } finally {
      await fixture.stop();
    }
  });

  it('does not buffer data that is not a ZooKeeper message', () => {
    expect(new WholeMessages().with(Buffer.from('srvr\n'))).toEqual(Buffer.from('srvr\n'));
  });
});
