import * as fc from 'fast-check';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { parseDuration } from '../../../lib/core/contract/duration.js';
import { isLockError, Locker, LockOptionsError, type UsingOptions } from '../../../lib/core/index.js';
import { prepareJob, prepareLead, prepareOnce } from '../../../lib/core/recipes/recipe-options.js';
import { prepareRefresh } from '../../../lib/core/recipes/refresh/refresh.options.js';
import { failure } from '../../support/core/fixture.js';
import { propertyRuns } from '../../support/rounds.js';
import { prepareSettings } from '../../../lib/core/prepared-calls.js';

const locker = new Locker(new MemoryBackend());
const anything = fc.anything({
  withBigInt: true,
  withDate: true,
  withMap: true,
  withNullPrototype: true,
  withSet: true,
});
const DURATIONS = ['wait', 'lease', 'minHold', 'maxHold', 'handOver.time'] as const;
const OPTION_NAMES = [
  ...DURATIONS.slice(0, 4),
  'mode',
  'handOver',
  'namespace',
  'label',
  'onBusy',
  'onLost',
  'awaitRelease',
  'signal',
];

function getRejectedOption(run: () => unknown): string | undefined {
  try {
    run();
  } catch (error) {
    if (!(error instanceof LockOptionsError)) throw error;
    // Every options error must name the option and include an explanation.
    const prefix = `Option \`${error.option}\` `;
    expect([error.message.startsWith(prefix), error.message.length > prefix.length + 9]).toEqual([true, true]);
    return error.option;
  }
  return undefined;
}
const createOptions = (name: string, value: unknown): UsingOptions =>
  name.startsWith('handOver.') ? { handOver: { [name.slice(9)]: value } } : { [name]: value };

describe('options', () => {
  const INVALID_DURATIONS = [
    -1, -1e-3, NaN, Infinity, -Infinity, 2 ** 31 * 1000, Number.MAX_VALUE, '10', '', ' ', '1e3', '-5s', 'soon', 's', '5 parsecs',
    '10 s s', '9'.repeat(101), '25h', null, true, {}, [], [5], 10n, Symbol('s'), () => 5, new Date(),
  ]; // prettier-ignore

  test.each(DURATIONS)('F64: rejects every invalid duration for %s, and names the option', (name) => {
    for (const bad of INVALID_DURATIONS)
      expect(getRejectedOption(() => prepareSettings(locker, createOptions(name, bad)))).toBe(name);
  });

  test('the `minHold` and `maxHold` defaults apply to jobs, but not to lead(), once() or refresh()', () => {
    const defaults = prepareSettings(locker, { maxHold: '1m', minHold: '1s', lease: '5s' });
    const fresh = prepareRefresh({ fresh: '5m' }, defaults).settings;
    for (const settings of [prepareLead(undefined, defaults), prepareOnce({}, defaults).settings, fresh])
      expect(settings).toMatchObject({ maxHoldMs: Infinity, minHoldMs: 0, leaseMs: 5_000 });
    expect(prepareJob({}, defaults)).toMatchObject({ maxHoldMs: 60_000, minHoldMs: 1_000 });
  });

  test('F64: the lease must be between 150 ms and 24 h', () => {
    for (const bad of [0, 1e-3, 149.9, '149ms', 86_400_001, 2 ** 31])
      expect(getRejectedOption(() => prepareSettings(locker, { lease: bad as number }))).toBe('lease');
    expect(prepareSettings(locker, { lease: 150 }).leaseMs).toBe(150);
    expect(prepareSettings(locker, { lease: '24h' }).leaseMs).toBe(86_400_000);
  });

  test.each([
    ['mode', 'both'], ['mode', 'EXCLUSIVE'], ['handOver', true], ['handOver', 5], ['handOver', null],
    ['handOver.turns', 0], ['handOver.turns', 1.5], ['handOver.turns', '5x'], ['handOver.turns', NaN], ['handOver.typo', 1],
    ['namespace', ''], ['namespace', 'a:b'], ['namespace', 'a b'], ['namespace', 'x'.repeat(65)], ['namespace', 5],
    ['namespace', 'sh\nop'], ['label', 5], ['onBusy', 'ignore'], ['onBusy', null], ['onLost', true], ['awaitRelease', 'no'],
    ['signal', {}], ['signal', { aborted: false }], ['typo', 1], ['__proto__x', 1], ['constructor', 1], ['toString', 1],
])('F64: %s rejects %p', (name, bad) => {
    expect(getRejectedOption(() => prepareSettings(locker, createOptions(name, bad)))).toBe(name);
  }); // prettier-ignore

  test.each([
    ['onBusy', 'skip'],
    ['onLost', 'return'],
    ['awaitRelease', false],
    ['signal', new AbortController().signal],
    ['label', 'x'],
  ])('F64: %s cannot be a default for all locks, even in untyped configuration', (name, value) => {
    expect(getRejectedOption(() => new Locker(new MemoryBackend(), { [name]: value }))).toBe(name);
    expect(getRejectedOption(() => new Locker(new MemoryBackend(), { [name]: undefined }))).toBeUndefined();
  });

  test('F64: any value is either accepted or rejected with a LockOptionsError that names the option', async () => {
    await fc.assert(
      fc.property(anything, (value) => {
        const option = getRejectedOption(() => prepareSettings(locker, value as UsingOptions));
        if (option === undefined)
          expect(prepareSettings(locker, value as UsingOptions).leaseMs).toBeGreaterThanOrEqual(150);
      }),
      propertyRuns(2_000),
    );
    await fc.assert(
      fc.property(fc.constantFrom(...OPTION_NAMES), anything, (name, value) => {
        const option = getRejectedOption(() => prepareSettings(locker, { [name]: value }));
        expect([undefined, name]).toContain(option?.split('.')[0]);
        if (option === undefined && value !== undefined && name !== 'label') {
          expect(['number', 'string', 'boolean', 'object', 'function']).toContain(typeof value);
        }
      }),
      propertyRuns(5_000),
    );
  });

  test('F64: a parsed duration is finite, non-negative and within its range', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(anything, fc.string(), fc.double(), fc.stringMatching(/^-?\d{0,12} ?[a-z]{0,4}$/)),
        (value) => {
          try {
            const ms = parseDuration('wait', value, { max: 1_000_000 });
            expect(ms >= 0 && ms <= 1_000_000).toBe(true);
          } catch (error) {
            expect(error).toMatchObject({ code: 'LOCK_OPTIONS', option: 'wait' });
          }
        },
      ),
      propertyRuns(5_000),
    );
  });

  test('ignores options inherited from a prototype, and rejects `__proto__`', () => {
    const polluted = Object.create({ wait: -1, mode: 'shared' }) as UsingOptions;
    expect(prepareSettings(locker, polluted)).toEqual(prepareSettings(locker, {}));
    expect(
      getRejectedOption(() => prepareSettings(locker, JSON.parse('{"__proto__":{"wait":1}}') as UsingOptions)),
    ).toBe('__proto__');
  });

  test('call options override defaults unless undefined, and `minHold` is checked against the merged `maxHold`', () => {
    const configured = new Locker(new MemoryBackend(), {
      wait: '1s',
      lease: '30s',
      maxHold: '1m',
      handOver: { turns: 3 },
    });
    const settings = prepareSettings(configured, {
      wait: undefined,
      lease: '20s',
      handOver: { time: 5, turns: undefined },
    });
    expect(settings).toMatchObject({ waitMs: 1_000, leaseMs: 20_000, maxHoldMs: 60_000, turns: 3, handOverMs: 5 });
    expect(getRejectedOption(() => prepareSettings(configured, { minHold: '61s' }))).toBe('minHold');
  });

  test.each([
    ['quota.held', { quota: { held: 0 } }], ['quota.held', { quota: { held: NaN } }], ['quota.held', { quota: { held: '1.000' } }],
    ['quota.typo', { quota: { typo: 5 } }], ['quota', { quota: null }], ['quota', { quota: 5 }], ['name', { name: 5 }], ['name', { name: '' }],
    ['clock', { clock: {} }], ['clock', { clock: null }], ['wait', { wait: '10' }], ['typo', { typo: 1 }], ['options', null], ['options', 5],
])('the Locker constructor rejects an invalid %s: %j', (name, options) => {
    expect(getRejectedOption(() => new Locker(new MemoryBackend(), options as never))).toBe(name);
  }); // prettier-ignore

  test('the Locker constructor rejects a missing or invalid backend', () => {
    for (const bad of [undefined, null, {}, 'redis://localhost'])
      expect(getRejectedOption(() => new Locker(bad as never))).toBe('backend');
  });

  test('calls with invalid options return a rejected promise and acquire nothing', async () => {
    const bad = { wait: '10' } as never;
    for (const call of [
      () => locker.acquire('k', bad),
      () => locker.tryAcquire('k', bad),
      () => locker.using('k', bad, () => 1),
      () => locker.using('k', null as never, () => 1),
    ]) {
      const error = await failure(call());
      expect(isLockError(error) && error.code).toBe('LOCK_OPTIONS');
    }
    const message = expect.stringContaining('using() requires a callback as its last argument');
    expect(await failure(locker.using('k', {}, undefined as never))).toMatchObject({ code: 'LOCK_USAGE', message });
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test('does not echo a long string, such as a URL pasted into a duration option', () => {
    const secret = 'redis://user:hunter2@host/'.repeat(5);
    for (const name of DURATIONS) {
      expect(() => prepareSettings(locker, createOptions(name, secret))).toThrow(
        expect.objectContaining({ code: 'LOCK_OPTIONS', message: expect.not.stringContaining('hunter2') }),
      );
    }
  });
});
