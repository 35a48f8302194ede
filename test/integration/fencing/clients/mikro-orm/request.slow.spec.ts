import { jest } from '@jest/globals';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { addFilter, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { describeChanges } from './request/describe-changes.js';
import { describeMerge } from './request/describe-merge.js';
import type { Application, Setup } from './request/wallet.application.js';
import { TABLES } from './request/wallet.entities.js';

const bank = useBank('postgres', TABLES);

describe.each(MAJOR_VERSIONS)('a fenced transaction of MikroORM %s', (version) => {
  const warnings = captureWarnings() as string[];

  let hasWarned = false;

  /** The library warns only once about each type of entity. */
  function expectOverlapWarning(): void {
    const warning = expect.stringMatching(/Wallet .* while locked calls of that request overlapped/);
    expect(warnings.splice(0)).toEqual(hasWarned ? [] : [warning]);
    hasWarned = true;
  }

  afterEach(() => expect(warnings).toEqual([]));

  afterAll(() => {
    // The library emits each warning once, so the next version imports it again.
    jest.resetModules();
  });

  describe.each<Setup>(['RequestContext', 'Scope.REQUEST', 'useContext: false'])('with %s', (setup) => {
    let app: Application;
    const serve: Application['serve'] = (handle) => app.serve(handle);

    beforeAll(async () => {
      const { startApplication } = await import('./request/wallet.application.js');
      app = await startApplication(version, setup, bank.url);
    }, 120_000);

    afterAll(() => app.close());

    if (setup !== 'useContext: false') describeMerge(serve);
    describeChanges(serve, expectOverlapWarning);

    it("applies the request's filters", () =>
      serve(async ({ em, rootManager, Wallet, resolve, currentTransaction, readWallets }) => {
        addFilter(version, em, 'tenant', { id: 1 });
        for (const [balance, name] of (['Direct', 'Indirect', 'WithRepository', 'FromFactory'] as const).entries()) {
          const provider = await resolve(name);
          await provider.run(() => currentTransaction(rootManager).nativeUpdate(Wallet, {}, { balance }));
          expect(await readWallets()).toEqual([balance, 100]);
        }
      }));

    if (setup === 'Scope.REQUEST') {
      it("warns if it cannot find the request's manager", () =>
        serve(async ({ resolve }) => {
          const hidden = await resolve('Hidden');
          await hidden.run(() => undefined);

          expect(warnings.splice(0)).toEqual([
            expect.stringMatching(/^NESTJS_LOCKED_FENCING Service .*unsafe.*filters/),
          ]);
        }));

      it("applies the request's filters in a module that is loaded lazily", () =>
        serve(async ({ service, Wallet, loadLazyService, readWallets }) => {
          await service.run(() => undefined);
          const lazy = await loadLazyService();
          addFilter(version, lazy.kept, 'tenant', { id: 1 });
          await lazy.run(() => lazy.kept.nativeUpdate(Wallet, {}, { balance: 0 }));

          expect(await readWallets()).toEqual([0, 100]);
        }));
    }

    if (setup === 'useContext: false') {
      it('refuses a write on the injected manager, and a change that is left in it', () =>
        serve(async ({ em, service, Wallet, Payment, currentTransaction, withdraw, readWallets }) => {
          await service.run(() => currentTransaction(em).nativeUpdate(Wallet, 1, { balance: 1 }));
          const write = () => em.nativeUpdate(Wallet, 2, { balance: 2 });
          await expect(service.run(write)).rejects.toMatchObject(refusalOf('fencing-outside-write'));

          const create = () => em.create(Payment, { id: 2, wallet: 1 });
          const remove = () => em.remove(em.getReference(Payment, 1));
          for (const change of [withdraw, create, remove]) {
            await expect(service.run<unknown>(change)).rejects.toMatchObject(refusalOf('fencing-request-entity'));
          }

          expect(await readWallets()).toEqual([1, 100]);
        }));
    }
  });
});
