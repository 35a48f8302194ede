import { readdir, readFile } from 'node:fs/promises';

const CLIENTS = [
  ...['@prisma/client', 'drizzle-orm', '@nestjs-cls/transactional', 'kysely', 'knex', '@mikro-orm/core', 'sequelize'],
  ...['mongoose', 'typeorm', 'pg', 'postgres', 'mysql2', 'kysely-postgres-js', '@electric-sql/pglite'],
  ...['@sequelize/core', 'mariadb', '@prisma/orm-postgres', 'mongodb'],
];

interface LockFile {
  readonly packages: Readonly<Record<string, { version: string; dependencies?: object; devDependencies?: object }>>;
}

/** Returns the major and minor version of each client that the folder depends on directly, as `<name> <version>`. */
async function listInstalled(folder: string): Promise<string[]> {
  const { packages } = JSON.parse(await readFile(`${folder}/package-lock.json`, 'utf8')) as LockFile;
  const direct = { ...packages['']?.dependencies, ...packages['']?.devDependencies };
  const getVersion = (name: string) => /^\d+\.\d+/.exec(packages[`node_modules/${name}`]!.version)![0];
  return CLIENTS.filter((name) => name in direct).map((name) => `${name} ${getVersion(name)}`);
}

it("the manual's table of database clients lists the versions that the tests install", async () => {
  const page = await readFile('docs/reference/compatibility.md', 'utf8');
  const section = /^## Database clients\n(.*?)^## /ms.exec(page)?.[1] ?? '';
  const listed = [...section.matchAll(/^\| `(.+?)` +\|(.*?)\|(.*?)\|$/gm)].flatMap(([, name, tested, avoided]) =>
    // The tests do not install every version in a range, which is written with patch numbers.
    [...`${tested} ${avoided?.replaceAll(/\d+\.\d+\.\d+/g, '')}`.matchAll(/\d+\.\d+/g)].map(
      ([version]) => `${name} ${version}`,
    ),
  );
  const tools = (await readdir('tools')).filter((name) => name !== 'bench').map((name) => `tools/${name}`);
  const installed = await Promise.all(['.', ...tools].map(listInstalled));
  expect(new Set(listed)).toEqual(new Set(installed.flat()));
});
