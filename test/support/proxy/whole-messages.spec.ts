import { answerTo, messagesOf } from './zookeeper-messages.js';
import { EchoStage, hear } from './echo.stage.js';
import { WholeMessages } from './whole-messages.js';

const ANSWERS = [answerTo(1), answerTo(2, { body: Buffer.from('a text') }), answerTo(3)];

describe('messages of ZooKeeper that arrive in parts', () => {
  it.each([1, 3, 4, 5, 20, 21, 1_000])('pass as whole ones, %i bytes at a time', (length) => {
    const sent = Buffer.concat(ANSWERS);
    const messages = new WholeMessages();
    const passed: Buffer[] = [];
    for (let at = 0; at < sent.length; at += length) passed.push(messages.with(sent.subarray(at, at + length)));
    expect(passed.flatMap(messagesOf)).toEqual(ANSWERS);
    expect(messages.end()).toHaveLength(0);
  });

  it('pass as they are where the connection ends before they do', () => {
    const messages = new WholeMessages();
    expect(messages.with(answerTo(1).subarray(0, 7))).toHaveLength(0);
    expect(messages.end()).toEqual(answerTo(1).subarray(0, 7));
    expect(messages.end()).toHaveLength(0);
  });

  it('reach a ZooKeeper whole through the proxy', async () => {
    const stage = await EchoStage.start('zookeeper:');
    try {
      const client = await stage.connect();
      client.write(answerTo(1).subarray(0, 4));
      await stage.passedBy();
      client.write(answerTo(1).subarray(4));
      await hear(client);
      expect(stage.echo.read).toEqual([answerTo(1).toString()]);
    } finally {
      await stage.stop();
    }
  });

  it('are not waited for where something else is said', () => {
    expect(new WholeMessages().with(Buffer.from('srvr\n'))).toEqual(Buffer.from('srvr\n'));
  });
});
