import { jest } from '@jest/globals';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { add, type Prisma, type PrismaClass, run, usePrisma, VERSIONS } from './joined.fixture.js';

const bank = useBank('postgres');
const ROWS = [{ stubbed: true }];

const defineService = (Base: PrismaClass) => class PrismaService extends Base {};

describe.each(VERSIONS)("a test's stub of $queryRawUnsafe() on Prisma %i", (_, folder) => {
  const open = usePrisma(folder, bank);
  const openJoined = () => open(defineService);
  const stubOn = (target: Prisma) => jest.spyOn(target, '$queryRawUnsafe').mockResolvedValue(ROWS);

  it.each([
    ['a joined client', openJoined],
    ['an extended client', async () => (await openJoined()).$extends({})],
  ])('does not answer the fencing check of %s', async (_, openClient) => {
    const prisma = await openClient();
    const stub = stubOn(prisma);
    expect(await run(prisma, (tx) => add(tx).then(() => prisma.$queryRawUnsafe('SELECT 2')))).toBe(ROWS);
    expect(stub.mock.calls).toEqual([['SELECT 2']]);
    expect(await bank.balances()).toEqual([101, 100, 100]);
    expect(await bank.query('SELECT resource FROM nestjs_locked_fences')).toEqual([{ resource: 'key' }]);
  });

  it("does not answer it from the service's prototype", async () => {
    let prototype!: Prisma;
    const prisma = await open((Base) => {
      const Service = defineService(Base);
      prototype = Service.prototype;
      return Service;
    });
    const stub = stubOn(prototype);
    await run(prisma, add);
    expect([stub.mock.calls, await bank.balances()]).toEqual([[], [101, 100, 100]]);
  });
});
