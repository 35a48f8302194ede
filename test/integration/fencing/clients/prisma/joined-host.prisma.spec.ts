import { prismaTransactions } from 'nestjs-locked/fencing';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { importTool } from '../../../../support/fencing/open-client.mjs';
import { describeJoinedHost } from '../nestjs-cls/describe-joined-host.js';
import { add, usePrisma } from './joined.fixture.js';

const bank = useBank('postgres');
const openPrisma = usePrisma('prisma', bank);

async function open(isJoined: boolean) {
  const tools = (await importTool('prisma/open-prisma.mjs')) as {
    TransactionalAdapterPrisma: new (options: object) => object;
  };
  const prisma = await openPrisma();
  // Every registered instance joins.
  const client = isJoined ? prisma : await openPrisma();
  const adapter = new tools.TransactionalAdapterPrisma({ prismaInjectionToken: 'db' });
  return { client: client.$extends({}), transactions: prismaTransactions(prisma), adapter };
}

describe('nestjs-cls with Prisma', () => {
  describeJoinedHost(bank, open, add);
});
