import mongoose from 'mongoose';
import { LockKeyError, LockUsageError } from '../../../lib/core/contract/errors.js';
import { compileKey } from '../../../lib/keys/index.js';

const { Schema, Types, mongo } = mongoose;
const HEX = '507f1f77bcf86cd799439011';
const UUID = '3b241101-e2bb-4255-8caf-4136c566a962';

const Order = mongoose.model(
  'Order',
  new Schema({ reference: Schema.Types.UUID, address: { city: String }, items: [{ sku: String }], paidAt: Date }),
);
const order = new Order({ _id: HEX, reference: UUID, address: { city: 'Oslo' }, items: [{ sku: 'lamp' }] });

function buildKey(template: string, value: unknown): string {
  const decorated = { target: {}, property: 'pay', method: () => undefined, lockKeyPositions: new Map() };
  return compileKey(template, decorated).resolve([value]);
}

describe('Mongoose values in a key template', () => {
  it.each<[string, string, unknown, string]>([
    ['an ObjectId', '<0>', new Types.ObjectId(HEX), HEX],
    ['a UUID', '<0>', new Types.UUID(UUID), UUID],
    ['a UUID that was read as Binary', '<0>', new Types.UUID(UUID).toBinary(), UUID],
    ["a document's id getter", '<0.id>', order, HEX],
    ["a document's _id", '<0._id>', order, HEX],
    ['the _id of a plain object', '<0._id>', order.toObject(), HEX],
    ['a UUID field', '<0.reference>', order, UUID],
    ['a nested field', '<0.address.city>', order, 'Oslo'],
    ['a field of a subdocument', '<0.items.0.sku>', order, 'lamp'],
  ])('%s gives the same key as its string form', (_name, placeholder, value, text) => {
    expect(buildKey(`order:${placeholder}`, value)).toBe(`order:${text}`);
  });

  it('escapes a UUID like its string form', () => {
    const template = '<0.a>-<0.b>';
    expect(buildKey(template, { a: new Types.UUID(UUID), b: 1 })).toBe(buildKey(template, { a: UUID, b: 1 }));
  });

  it.each<[string, unknown]>([
    ['a whole document', order],
    ['binary data', new mongo.Binary(Buffer.alloc(16))],
    ['a Decimal128, because 1.0 and 1.00 are equal', new Types.Decimal128('1.0')],
  ])('rejects %s', (_name, value) => {
    expect(() => buildKey('order:<0>', value)).toThrow(LockUsageError);
  });

  it("rejects a field without a value, and a client's JSON that resembles an ObjectId", () => {
    expect(() => buildKey('order:<0.paidAt>', order)).toThrow(LockKeyError);
    expect(() => buildKey('order:<0>', { _bsontype: 'ObjectId', toHexString: HEX })).toThrow(LockKeyError);
  });
});
