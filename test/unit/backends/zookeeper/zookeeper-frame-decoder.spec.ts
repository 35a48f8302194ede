import { FrameDecoder } from '../../../../lib/backends/zookeeper/client/frame-decoder.js';

function encodeFrame(text: string): Buffer {
  const body = Buffer.from(text);
  const header = Buffer.alloc(4);
  header.writeInt32BE(body.length);
  return Buffer.concat([header, body]);
}

describe('FrameDecoder', () => {
  const messages = ['first', '', 'third one'].map(encodeFrame);
  const stream = Buffer.concat(messages);

  it('emits whole frames wherever the stream is split', () => {
    for (let splitAt = 0; splitAt <= stream.length; splitAt++) {
      const decoder = new FrameDecoder();
      const decoded = [stream.subarray(0, splitAt), stream.subarray(splitAt)].flatMap((chunk) => [
        ...decoder.add(chunk),
      ]);
      expect(decoded).toEqual(messages);
    }
  });

  it('emits whole frames from single bytes', () => {
    const decoder = new FrameDecoder();
    expect([...stream].flatMap((byte) => [...decoder.add(Buffer.of(byte))])).toEqual(messages);
  });

  it.each([-1, 2 ** 26 + 1])('rejects a frame length of %i', (length) => {
    const header = Buffer.alloc(4);
    header.writeInt32BE(length);
    expect(() => [...new FrameDecoder().add(header)]).toThrow('invalid ZooKeeper frame');
  });
});
