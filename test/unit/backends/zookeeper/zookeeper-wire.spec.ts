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
import { buildReply } from '../../../support/proxy/zookeeper-messages.js';

const createReply = (body: Buffer): Reply => new Reply(buildReply(7, { body }));

describe('ZooKeeper requests', () => {
  it('contain the length, request ID and operation code, followed by the body', () => {
    expect(setRequestId(encodeRequest('getChildren', '/ab', encodeBoolean(true)), 258).toString('hex')).toBe(
      ['00000010', '00000102', '0000000c', '00000003', '2f6162', '01'].join(''),
    );
    expect(setRequestId(encodeRequest('closeSession'), 1).toString('hex')).toBe(
      ['00000008', '00000001', 'fffffff5'].join(''),
    );
  });

  it('contain the data, ACL and create mode when they create a node', () => {
    expect(encodeCreateBody(Buffer.from('me'), CREATOR_ACL, 'EPHEMERAL_SEQUENTIAL').toString('hex')).toBe(
      ['00000002', '6d65', '00000001', '0000001f', '00000004', '61757468', '00000000', '00000003'].join(''),
    );
  });

  it('restart their IDs at 1 after the largest ID', () => {
    expect([0, 1, 2 ** 31 - 2, 2 ** 31 - 1].map(nextRequestId)).toEqual([1, 2, 2 ** 31 - 1, 1]);
  });
});

describe('ZooKeeper replies', () => {
  it('contain the request ID, zxid and error code', () => {
    const { id, zxid, code } = new Reply(buildReply(2 ** 31 - 1, { zxid: 2n ** 62n + 1n, error: -101 }));
    expect({ id, zxid, code }).toEqual({ id: 2 ** 31 - 1, zxid: 2n ** 62n + 1n, code: -101 });
  });

  it('are decoded field by field', () => {
    const stringsReply = createReply(
      Buffer.concat([encodeInt(3), encodeBytes('a'), encodeBytes(''), encodeBytes('ö')]),
    );
    expect(stringsReply.readStrings()).toEqual(['a', '', 'ö']);
    const { kind, path } = createReply(Buffer.concat([encodeInt(2), encodeInt(3), encodeBytes('/a')])).readEvent();
    expect({ kind, path }).toEqual({ kind: 2, path: '/a' });
  });

  it("contain a node's czxid, mtime, version and ephemeral owner", () => {
    const stat = Buffer.alloc(68);
    stat.writeBigInt64BE(5n, 0);
    stat.writeBigInt64BE(1_700_000_000_000n, 24);
    stat.writeInt32BE(7, 32);
    stat.write('0102030405060708', 44, 'hex');
    const ephemeralOwner = Buffer.from('0102030405060708', 'hex');
    expect(createReply(stat).readStat()).toEqual({ czxid: 5n, mtime: 1_700_000_000_000, version: 7, ephemeralOwner });
  });

  it('yield an empty string for a node without data', () => {
    expect(createReply(encodeInt(-1)).readString()).toBe('');
  });

  it('throw if they are truncated', () => {
    expect(() => createReply(Buffer.concat([encodeInt(1), encodeInt(5)])).readStrings()).toThrow(RangeError);
    expect(() => createReply(encodeInt(1)).readEvent()).toThrow(RangeError);
    expect(() => createReply(Buffer.alloc(40)).readStat()).toThrow(RangeError);
  });
});
