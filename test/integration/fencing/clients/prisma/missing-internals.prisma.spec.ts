// Imitates a future Prisma that lacks a private member, on a client that is only registered.
import { jest } from '@jest/globals';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { UNCHANGED } from '../describe-joining.js';
import { add, run, usePrisma, VERSIONS } from './joined.fixture.js';

allowWarnings(/This version of Prisma has no/);

const bank = useBank('postgres');

/** Hides a member from the library. An assignment of `undefined` would leave its name on the object. */
function hide<T extends object>(owner: T, name: string): T {
  return new Proxy(owner, {
    get: (_, key) => (key === name ? undefined : Reflect.get(owner, key)),
    has: (_, key) => key !== name && key in owner,
  });
}

describe.each(VERSIONS)('a registered client of Prisma %i', (_, folder) => {
  const open = usePrisma(folder, bank);

  it.each(['_originalClient', '_createPrismaPromise', '_requestHandler', '_extensions', '_engine'])(
    'is refused before BEGIN if it has no %s',
    async (name) => {
      const prisma = await open();
      const begin = jest.spyOn(prisma, '$transaction').mockRejectedValue(new Error('BEGIN'));
      const call = run(hide(prisma, name), () => add(prisma));

      await expect(call).rejects.toMatchObject(refusalOf('fencing-missing-internal'));
      await expect(call).rejects.toThrow(`Prisma has no \`${name}`);
      expect(begin).not.toHaveBeenCalled();
      expect(await bank.balances()).toEqual(UNCHANGED);
    },
  );
});
