import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';

const CHILD = 'test/integration/fencing/clients/typeorm/hidden-await.child.mjs';
const bank = useBank('postgres');

const runWith =
  (packageName: string) =>
  (call: string, innerOptions = {}, outerOptions = {}) =>
    runNode([CHILD, packageName, bank.url, call, JSON.stringify(innerOptions), JSON.stringify(outerOptions)]);

describe('a nested call behind @Transactional() of typeorm-transactional', () => {
  const runChild = runWith('typeorm-transactional');

  it('shares the lease without a warning if it is awaited', async () => {
    expect(await runChild('awaited', { wait: 100 })).toEqual({ code: 0, output: 'reserved\npaid\n' });
  });

  it('shares the lease without a warning if it is awaited and has `reentrant: true`', async () => {
    expect(await runChild('awaited', { reentrant: true })).toEqual({ code: 0, output: 'reserved\npaid\n' });
  });

  it('shares the lease without the option if both methods have `transaction`', async () => {
    const options = { transaction: true };
    expect(await runChild('awaited', options, options)).toEqual({ code: 0, output: 'reserved\npaid\n' });
  });

  it.each([
    ['detached', {}],
    ['not awaited', {}],
    ['not awaited', { reentrant: false }],
  ])('runs after the holder without a warning if it is %s and has the options %j', async (call, options) => {
    expect(await runChild(call, options)).toEqual({ code: 0, output: 'paid\nreserved\n' });
  });
});

describe('with typeorm-transactional 0.5, which hides the `await`, an awaited nested call', () => {
  const runChild = runWith('typeorm-transactional-0.5');

  it('fails when its `wait` ends, and names the option', async () => {
    const { code, output } = await runChild('awaited', { wait: 100 });
    expect(code).toBe(1);
    expect(output).toMatch(/LockUsageError.*reentrant: true/s);
    expect(output).not.toMatch(/^(reserved|paid)$/m);
  });

  it('shares the lease if it has `reentrant: true`', async () => {
    expect(await runChild('awaited', { reentrant: true })).toEqual({ code: 0, output: 'reserved\npaid\n' });
  });

  it('shares the lease without the option if both methods have `transaction`', async () => {
    const options = { transaction: true };
    expect(await runChild('awaited', options, options)).toEqual({ code: 0, output: 'reserved\npaid\n' });
  });
});
