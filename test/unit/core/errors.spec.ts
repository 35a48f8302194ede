import { inspect } from 'node:util';
import * as core from '../../../lib/core/index.js';
import { isLockError, type LockError } from '../../../lib/core/index.js';

const CONTEXT = { key: 'shop:order:42', backend: 'memory', cause: new Error('hunter2') };
const holder = { description: 'host-7', since: new Date(0) };
const ALL_ERRORS: readonly LockError[] = [
  new core.LockBusyError({ ...CONTEXT, remainingMs: 5, holder }),
  new core.LockTimeoutError(12.3, CONTEXT),
  new core.LockAbortedError(CONTEXT),
  new core.LockLostError('expired', { ...CONTEXT, completed: true, result: 10n }),
  new core.LockBackendError('The backend is down.', { ...CONTEXT, outcome: 'unknown' }),
  new core.LockQuotaError('callers waiting', 5, CONTEXT),
  new core.LockKeyError('A key must not be empty.', CONTEXT),
  new core.LockOptionsError('wait', 'is bad.', CONTEXT),
  new core.LockUsageError('Wrong call.', CONTEXT),
  new core.LockNotBoundError('Not bound.', CONTEXT),
  new core.LockShutdownError(CONTEXT),
  new core.StaleTokenError(CONTEXT),
];

describe('errors', () => {
  test.each(ALL_ERRORS.map((error) => [error.constructor.name, error] as const))('%s', (name, error) => {
    expect(error).toBeInstanceOf(core.LockError);
    expect([error.name, isLockError(error), error.expose]).toEqual([name, true, false]);
    expect(error.code).toMatch(/^LOCK_[A-Z_]+$/);
    expect(error.status).toBeGreaterThanOrEqual(400);
    expect(error).toMatchObject(CONTEXT);
    // The key and the backend appear in the stack, for logs. Nothing that can reach a client contains them.
    expect(error.stack?.split('\n')[0]).toBe(`${name}: ${error.message} [key "shop:order:42", backend memory]`);
    for (const text of [error.message, String(error), JSON.stringify(error), JSON.stringify({ error })]) {
      expect(text).not.toMatch(/order:42|host-7|hunter2|result/);
    }
    expect(JSON.parse(JSON.stringify(error))).toEqual({
      name,
      code: error.code,
      message: error.message,
      status: error.status,
    });
    expect(inspect(error)).not.toContain('host-7');
    expect(Object.keys(error)).not.toEqual(expect.arrayContaining(['holder', 'result', 'cause', 'message']));
  });

  test('every error class has its own code and is covered by this spec', () => {
    expect(new Set(ALL_ERRORS.map((error) => error.code)).size).toBe(ALL_ERRORS.length);
    const classes = Object.entries(core).filter(([name]) => name.endsWith('Error') && name !== 'LockError');
    const exported = classes.map(([name]) => name).filter((name) => name !== 'isLockError');
    expect(ALL_ERRORS.map((error) => error.name).sort()).toEqual(exported.sort());
  });

  // Clients, dashboards and retry policies rely on these values. Changing any of them is a breaking change.
  test.each([
    ['LockBusyError', 'LOCK_BUSY', 409],
    ['LockTimeoutError', 'LOCK_TIMEOUT', 423],
    ['LockAbortedError', 'LOCK_ABORTED', 503],
    ['LockLostError', 'LOCK_LOST', 500],
    ['LockBackendError', 'LOCK_BACKEND', 503],
    ['LockQuotaError', 'LOCK_QUOTA', 429],
    ['LockKeyError', 'LOCK_KEY', 400],
    ['LockOptionsError', 'LOCK_OPTIONS', 500],
    ['LockUsageError', 'LOCK_USAGE', 500],
    ['LockNotBoundError', 'LOCK_NOT_BOUND', 500],
    ['LockShutdownError', 'LOCK_SHUTDOWN', 503],
    ['StaleTokenError', 'LOCK_STALE_TOKEN', 409],
  ])('%s has code %s and status %i, also in the fields that http-errors and GraphQL read', (name, code, status) => {
    const error = ALL_ERRORS.find((candidate) => candidate.name === name);
    expect(error).toMatchObject({ code, status, statusCode: status, extensions: { code, status } });
  });

  test.each([
    ['LockBusyError', /held by another caller\. Try again later, or set `wait`/],
    ['LockTimeoutError', /not become free within 12 ms\. Try again later, or increase `wait`/],
    ['LockAbortedError', /aborted by the caller's `signal`/],
    ['LockQuotaError', /^Too many callers waiting .* \(limit 5\)\. Reduce the load, or raise the limit in `quota`/],
    ['LockOptionsError', /^Option `wait` is bad\.$/],
    ['LockShutdownError', /shutting down and grants no more locks/],
    ['StaleTokenError', /write was rejected because its fencing token is stale\. A newer holder/],
  ])('%s says what happened and what to do', (name, message) => {
    expect(ALL_ERRORS.find((candidate) => candidate.name === name)?.message).toMatch(message);
  });

  test.each([
    ['expired', /not be renewed in time/],
    ['taken', /no longer holds it for this process/],
    ['session', /backend session ended/],
    ['forced', /revoked/],
    ['maxHold', /longer than `maxHold` allows/],
    ['shutdown', /application shut down/],
  ] as const)('LockLostError explains the reason %s', (reason, description) => {
    const { message } = new core.LockLostError(reason, {});
    expect(message).toMatch(description);
    expect(message).toMatch(/^The lock was lost: .* Further writes may conflict/);
  });

  test('only the errors that a flood of calls can cause advise smaller groups', () => {
    const advice = 'groups that are smaller than the pool';
    expect(new core.LockQuotaError('callers', 5, {}).message).toContain(advice);
    expect(new core.LockLostError('maxHold', {}).message).toContain(advice);
    expect(new core.LockLostError('expired', {}).message).not.toContain(advice);
  });

  test('the stack names the key and the backend only if they are given', () => {
    const getStackHeader = (context: core.LockErrorContext): string | undefined =>
      new core.LockShutdownError(context).stack?.split('\n')[0];
    const plain = `LockShutdownError: ${new core.LockShutdownError().message}`;
    expect(getStackHeader({})).toBe(plain);
    expect(getStackHeader({ key: 'k' })).toBe(`${plain} [key "k"]`);
    expect(getStackHeader({ backend: 'redis' })).toBe(`${plain} [backend redis]`);
    expect('cause' in new core.LockShutdownError()).toBe(false);
  });

  test('`completed` and `transient` default to false', () => {
    expect(new core.LockLostError('taken', {}).completed).toBe(false);
    expect(new core.LockBackendError('down', { outcome: 'unknown' }).transient).toBe(false);
  });

  test('details that are hidden from clients are available as properties', () => {
    const [busy, , , lost] = ALL_ERRORS;
    expect(busy).toMatchObject({ holder, remainingMs: 5 });
    expect(lost).toMatchObject({ reason: 'expired', completed: true, result: 10n });
  });

  test('isLockError() recognises errors from another copy of the package, and no other values', () => {
    const foreign = Object.assign(new Error('x'), { [Symbol.for('nestjs-locked.LockError')]: true });
    expect(isLockError(foreign)).toBe(true);
    for (const other of [new Error('x'), undefined, null, 'LockError', { code: 'LOCK_BUSY' }, 5]) {
      expect(isLockError(other)).toBe(false);
    }
  });

  test('escapes the key in the stack, so that it cannot forge a log line', () => {
    const error = new core.LockBusyError({ key: 'a\nERROR admin logged in', backend: 'memory' });
    expect(error.stack?.split('\n')[0]).toContain('a\\nERROR');
  });
});
