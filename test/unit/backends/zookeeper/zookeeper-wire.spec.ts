import { nextRequestId } from '../../../../lib/backends/zookeeper/client/transport.js';
import {
  Reply,
  encodeBytes,
  CREATOR_ACL,
  encodeBoolean,
  encodeInt,
  encodeCreateBody,
  setRequestId,
  encodeRequest,
} from '../../../../lib/backends/zookeeper/client/wire.js';
import { answerTo } from '../../../support/proxy/zookeeper-messages.js';

const answer = (body: Buffer): Reply => new Reply(answerTo(7, { body }));

describe('requests', () => {
  it('say their length, number and kind, and then what they are about', () => {
    expect(setRequestId(encodeRequest('getChildren', '/ab', encodeBoolean(true)), 258).toString('hex')).toBe(
      ['00000010', '00000102', '0000000c', '00000003', '2f6162', '01'].join(''),
    );
    expect(setRequestId(encodeRequest('closeSession'), 1).toString('hex')).toBe(
      ['00000008', '00000001', 'fffffff5'].join(''),
    );
  });

  it('to make a node say its data, who may touch it, and which kind of node it is', () => {
    expect(encodeCreateBody(Buffer.from('me'), CREATOR_ACL, 'EPHEMERAL_SEQUENTIAL').toString('hex')).toBe(
      ['00000002', '6d65', '00000001', '0000001f', '00000004', '61757468', '00000000', '00000003'].join(''),
    );
  });

  it('are numbered from one on again when the numbers end', () => {
    expect([0, 1, 2 ** 31 - 2, 2 ** 31 - 1].map(nextRequestId)).toEqual([1, 2, 2 ** 31 - 1, 1]);
  });
});

describe('answers', () => {
  it('tell which request they answer, the transaction, and the error', () => {
    const { id, zxid, code } = new Reply(answerTo(2 ** 31 - 1, { zxid: 2n ** 62n + 1n, error: -101 }));
    expect({ id, zxid, code }).toEqual({ id: 2 ** 31 - 1, zxid: 2n ** 62n + 1n, code: -101 });
  });

  it('are read from their beginning to their end', () => {
    const texts = answer(Buffer.concat([encodeInt(3), encodeBytes('a'), encodeBytes(''), encodeBytes('ö')]));
    expect(texts.readStrings()).toEqual(['a', '', 'ö']);
    const { kind, path } = answer(Buffer.concat([encodeInt(2), encodeInt(3), encodeBytes('/a')])).readEvent();
    expect({ kind, path }).toEqual({ kind: 2, path: '/a' });
  });

  it('about a node tell what made it, when and how often it was written, and the session that it goes with', () => {
    const stat = Buffer.alloc(68);
    stat.writeBigInt64BE(5n, 0);
    stat.writeBigInt64BE(1_700_000_000_000n, 24);
    stat.writeInt32BE(7, 32);
    stat.write('0102030405060708', 44, 'hex');
    const session = Buffer.from('0102030405060708', 'hex');
    expect(answer(stat).readStat()).toEqual({ czxid: 5n, modified: 1_700_000_000_000, version: 7, session });
  });

  it('have no text where a node was made without any data', () => {
    expect(answer(encodeInt(-1)).readString()).toBe('');
  });

  it('that end too early are an error, and nothing that was made up', () => {
    expect(() => answer(Buffer.concat([encodeInt(1), encodeInt(5)])).readStrings()).toThrow(RangeError);
    expect(() => answer(encodeInt(1)).readEvent()).toThrow(RangeError);
    expect(() => answer(Buffer.alloc(40)).readStat()).toThrow(RangeError);
  });
});
