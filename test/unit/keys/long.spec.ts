import protoLoader from '@grpc/proto-loader';
import { Long as BsonLong } from 'mongodb';
import { LockKeyError, LockUsageError } from '../../../lib/core/contract/errors.js';
import { formatKey } from '../../../lib/core/keys/format-key.js';
import { compileKey } from '../../../lib/keys/index.js';
import { describeArguments } from '../../../lib/nest/batch/batch.arguments.js';

const { Long } = protoLoader;
const decorated = { target: {}, property: 'ship', method: () => undefined, lockKeyPositions: new Map() };
const buildKey = (id: unknown): string => compileKey('order:<0.id>', decorated).resolve([{ id }]);
const describeBatchCall = (id: unknown): string => describeArguments('Orders.ship', 'orders', [id, []]);

class IdDto {
  toString(): string {
    return '7';
  }
}

const inheritFlag = (toString: unknown): unknown => Object.create({ __isLong__: true, toString });

describe('a Long', () => {
  it.each([0, 7, -7, 2 ** 32, 2n ** 53n + 1n, -(2n ** 63n), 2n ** 64n - 1n])('gives the same key as %p', (value) => {
    const isUnsigned = value >= 2n ** 63n;
    for (const long of [Long.fromString(String(value), isUnsigned), BsonLong.fromString(String(value), isUnsigned)]) {
      expect(buildKey(long)).toBe(buildKey(value));
      expect(formatKey`${long}-${1}`).toBe(formatKey`${value}-${1}`);
    }
  });

  it('matches only an equal Long in a batch, whose method gets the arguments of one call', () => {
    const call = describeBatchCall(Long.fromInt(7));
    expect(describeBatchCall(Long.fromInt(7))).toBe(call);
    expect([Long.fromInt(8), 7, 7n, '7'].map(describeBatchCall)).not.toContain(call);
  });

  it('is rejected with advice after it was sent as JSON', () => {
    const received: unknown = JSON.parse(JSON.stringify(Long.fromInt(7)));
    expect(() => buildKey(received)).toThrow(LockKeyError);
    expect(() => buildKey(received)).toThrow('It looks like a Long that was sent as JSON. Send `String(id)` instead.');
  });
});

describe('an imitation of a Long', () => {
  it.each<[string, unknown]>([
    ['a DTO with its own flag', Object.assign(new IdDto(), { __isLong__: true })],
    [
      'a DTO whose prototype came from JSON',
      Object.assign(new IdDto(), JSON.parse('{"__proto__":{"__isLong__":true}}')),
    ],
    ['an object whose toString is no function', inheritFlag('7')],
  ])('is rejected: %s', (_name, value) => {
    expect(() => buildKey(value)).toThrow(LockUsageError);
    expect(() => describeBatchCall(value)).toThrow(LockUsageError);
  });

  it.each(['', '07', '-0', '7.5', '1e3', 'NaN'])('is rejected if its text is %p', (text) => {
    expect(() => buildKey(inheritFlag(() => text))).toThrow(LockUsageError);
  });

  it("is the client's mistake if it is plain JSON", () => {
    expect(() => buildKey({ __isLong__: true })).toThrow(LockKeyError);
  });
});
