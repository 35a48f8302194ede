// The rules in test/integration/fencing/clients check the errors of the real clients.
import { isDeadlock } from '../../../lib/nest/batch/is-deadlock.js';

const conflict = (originalCode: string) => ({
  code: 'P2034',
  meta: { driverAdapterError: { cause: { originalCode } } },
});
const circular = new Error('circular');
circular.cause = circular;

it.each([
  ['an error that the application has wrapped', new Error('failed', { cause: { original: { code: '40P01' } } }), true],
  ["a write conflict of Prisma 6's engine", { code: 'P2034' }, true],
  ['a deadlock behind a write conflict of Prisma', conflict('1213'), true],
  ['a serialization failure behind a write conflict of Prisma', conflict('40001'), false],
  ['a statement timeout', { code: '57014' }, false],
  ['a lock wait timeout', { code: 'ER_LOCK_WAIT_TIMEOUT' }, false],
  ['a circular chain of causes', circular, false],
  ['null', null, false],
])('isDeadlock() judges %s', (_, error, expected) => {
  expect(isDeadlock(error)).toBe(expected);
});
