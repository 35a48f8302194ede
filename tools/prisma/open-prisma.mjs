// Opens Prisma for the specs, which cannot resolve the packages of this folder themselves.
import { PrismaMariaDb } from '@prisma/adapter-mariadb';
import { PrismaPg } from '@prisma/adapter-pg';

export { TransactionalAdapterPrisma } from '@nestjs-cls/transactional-adapter-prisma';

/** @param extend Returns the class to instantiate. */
export async function openPrisma(url, poolSize, extend = (PrismaClient) => PrismaClient) {
  const { protocol, hostname: host, port, username: user, password, pathname, searchParams } = new URL(url);
  const provider = protocol === 'postgres:' ? 'postgresql' : 'mysql';
  const { default: generated } = await import(`./node_modules/.generated/${provider}/index.js`);
  const account = { host, port: Number(port), user, password, database: pathname.slice(1) };
  // A prepared statement cannot have several statements.
  const multipleStatements = searchParams.has('multipleStatements');
  const adapter =
    provider === 'postgresql'
      ? new PrismaPg({ ...account, ...Object.fromEntries(searchParams), max: poolSize })
      : new PrismaMariaDb(
          { ...account, connectionLimit: poolSize, allowPublicKeyRetrieval: true, multipleStatements },
          { useTextProtocol: multipleStatements },
        );
  return new (extend(generated.PrismaClient))({ adapter });
}
