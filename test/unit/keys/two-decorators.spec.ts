import { Locked, type LockedOptions } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';

describe('two @Locked on one method', () => {
  const define = (outer: LockedOptions, inner: LockedOptions) => () => {
    class Exports {
      run(): Promise<void> {
        return Promise.resolve();
      }
    }

    const descriptor = Object.getOwnPropertyDescriptor(Exports.prototype, 'run') as PropertyDescriptor;
    (Locked('report', inner) as MethodDecorator)(Exports.prototype, 'run', descriptor);
    (Locked('exports', outer) as MethodDecorator)(Exports.prototype, 'run', descriptor);
  };

  it.each<LockedOptions>([{}, { wait: '2s' }, { permits: 3 }])('advises an array if both have %j', (options) => {
    expect(define(options, { ...options })).toThrow(/Exports\.run has @Locked twice.*an array of keys/);
  });

  it.each<[LockedOptions, LockedOptions]>([
    [{ permits: 3 }, {}],
    [{ permits: () => 3 }, { permits: 1 }],
    [{ mode: 'shared' }, {}],
    [{ backend: 'ledger' }, {}],
    [{ preset: 'slow' }, {}],
    [{ namespace: 'shop' }, {}],
    [{}, { transaction: true }],
  ])('advises two methods for %p and %p', (outer, inner) => {
    expect(define(outer, inner)).toThrow(/a second method/);
    expect(define(outer, inner)).not.toThrow(/array/);
  });

  it('keeps the exclusion when the locks are on two methods', async () => {
    class Exports {
      running = 0;

      @Locked('exports', { permits: 3 })
      async run(id: number): Promise<number> {
        return await this.build(id);
      }

      @Locked('report:<id>')
      async build(id: number): Promise<number> {
        const running = ++this.running;
        await new Promise((resolve) => setImmediate(resolve, id));
        this.running--;
        return running;
      }
    }

    const exports = bindLocks(new Exports(), provideFakeLocks());
    expect(await Promise.all([exports.run(7), exports.run(7), exports.run(7)])).toEqual([1, 1, 1]);
  });
});
