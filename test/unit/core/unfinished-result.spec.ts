import { Readable } from 'node:stream';
import { jest } from '@jest/globals';
import { StreamableFile } from '@nestjs/common';
import { of } from 'rxjs';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import { captureWarnings } from '../../support/capture-warnings.js';

const warnings = captureWarnings();
let locker: Locker;
let methodCount = 0;

beforeEach(() => {
  locker = new Locker(memory());
});
afterEach(() => locker.close());

function* generate(): Generator<number> {
  yield 1;
}

async function* generateLater(): AsyncGenerator<number> {
  yield await Promise.resolve(1);
}

const fail = (): never => {
  throw new Error('The check has touched the result.');
};

describe.each(['using', 'once'] as const)('the result of a callback of %s()', (call) => {
  /** Makes two calls from a method of their own, and returns its name. */
  async function returnTwice(result: unknown): Promise<string> {
    const method = `Reports.build${++methodCount}`;
    for (const key of [`${method}:a`, `${method}:b`]) {
      const running =
        call === 'using' ? locker.using(key, { method }, () => result) : locker.once(key, { method }, () => result);
      expect((await running) === result).toBe(true);
      expect(locker.counts().held).toBe(0);
    }
    return method;
  }

  it.each([
    ['an Observable', of(1)],
    ['a generator', generate()],
    ['a generator', generateLater()],
    ['a stream', Readable.from([1])],
    ['a stream', new ReadableStream()],
    ['a stream', new StreamableFile(Buffer.from('report'))],
    ['a Promise', [Promise.resolve(1)]],
    ['a Promise', [undefined, Promise.resolve(1)]],
  ])('causes one warning if it is or has %s (%#)', async (work, result) => {
    const method = await returnTwice(result);
    expect(warnings).toEqual([
      expect.stringContaining(`The lock on "${method}:a" does not cover ${work} from ${method}.`),
    ]);
  });

  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const strictHandler: ProxyHandler<object> = { has: fail, get: (_, name) => (name === 'then' ? undefined : fail()) };

  it.each([
    ['an array of rows', [{ id: 1 }]],
    ['a Map', new Map([[1, 2]])],
    ['a Buffer', Buffer.from('report')],
    ['an object without a prototype', Object.create(null)],
    ['an object with a subscribe() method', { subscribe: fail }],
    ['an automatic mock', new Proxy({}, { has: () => true, get: (_, name) => (name === 'then' ? undefined : fail) })],
    ['a proxy that refuses unknown properties', new Proxy({}, strictHandler)],
    ['an object that inherits from such a proxy', Object.create(new Proxy({}, strictHandler))],
    ['an array with a revoked proxy', [revoked.proxy]],
    ['an array whose getter throws', Object.defineProperty([0], 0, { get: fail })],
  ])('causes neither a warning nor an error if it is %s', async (_, result) => {
    await returnTwice(result);
    expect(warnings).toEqual([]);
  });

  it('does not start a lazy query', async () => {
    const start = jest.fn();
    const query = Object.defineProperty({}, 'then', { get: start });
    const getters = Object.fromEntries(['subscribe', 'lift', 'getStream'].map((name) => [name, { get: start }]));
    await returnTwice([query]);
    await returnTwice(Object.defineProperties({}, getters));
    expect(start).not.toHaveBeenCalled();
  });
});

describe('the warning about an unfinished result', () => {
  it('is not unsafe', async () => {
    await locker.using('a', { method: 'Reports.list' }, generate);
    expect(process.emitWarning).toHaveBeenCalledWith(
      expect.objectContaining({ id: 'module-unfinished-result', unsafe: false }),
    );
  });

  it('names each callback once, or the function that awaits it', async () => {
    async function exportReport(key: string): Promise<void> {
      await locker.using(key, generateLater.bind(undefined));
      await locker.using(key, generate.bind(undefined));
      await locker.using(key, () => of('anonymous'));
    }
    await exportReport('a');
    await exportReport('b');
    expect(warnings).toEqual([
      expect.stringContaining('a generator from the callback bound generateLater.'),
      expect.stringContaining('a generator from the callback bound generate.'),
      expect.stringMatching(
        /an Observable from a call that is awaited in exportReport \(.*unfinished-result\.spec\.ts/,
      ),
    ]);
  });

  it('is left to the holder of a joined lease, which can still finish the work', async () => {
    const rows = await locker.using('a', async () => [...(await locker.using('a', { method: 'Inner' }, generate))]);
    expect(rows).toEqual([1]);
    expect(warnings).toEqual([]);
  });

  it('is not given if the callback has released its lease', async () => {
    await locker.using('a', { method: 'Reports.open' }, (lease) => lease.release().then(generate));
    expect(warnings).toEqual([]);
  });
});
