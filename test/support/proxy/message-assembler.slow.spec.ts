import { buildReply, splitMessages } from './zookeeper-messages.js';
import { EchoFixture, receiveChunk } from './echo.fixture.js';
import { MessageAssembler } from './message-assembler.js';

const REPLIES = [buildReply(1), buildReply(2, { body: Buffer.from('a text') }), buildReply(3)];

describe('reassembly of fragmented ZooKeeper messages', () => {
  it.each([1, 3, 4, 5, 20, 21, 1_000])('emits whole messages from chunks of %i bytes', (length) => {
    const sent = Buffer.concat(REPLIES);
    const messages = new MessageAssembler();
    const passed: Buffer[] = [];
    for (let offset = 0; offset < sent.length; offset += length)
      passed.push(messages.push(sent.subarray(offset, offset + length)));
    expect(passed.flatMap(splitMessages)).toEqual(REPLIES);
    expect(messages.end()).toHaveLength(0);
  });

  it('emits an incomplete message when the connection ends', () => {
    const messages = new MessageAssembler();
    expect(messages.push(buildReply(1).subarray(0, 7))).toHaveLength(0);
    expect(messages.end()).toEqual(buildReply(1).subarray(0, 7));
    expect(messages.end()).toHaveLength(0);
  });

  it('delivers whole messages through a proxy for a zookeeper: URL', async () => {
    const fixture = await EchoFixture.start('zookeeper:');
    try {
      const client = await fixture.connect();
      client.write(buildReply(1).subarray(0, 4));
      await fixture.waitForDelivery();
      client.write(buildReply(1).subarray(4));
      await receiveChunk(client);
      expect(fixture.echo.received).toEqual([buildReply(1).toString()]);
    } finally {
      await fixture.stop();
    }
  });

  it('does not buffer data that is not a ZooKeeper message', () => {
    expect(new MessageAssembler().push(Buffer.from('srvr\n'))).toEqual(Buffer.from('srvr\n'));
  });
});
