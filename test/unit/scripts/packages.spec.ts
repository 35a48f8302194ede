import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

interface Project {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly hasInstallScript?: true }>>;
}

const read = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'));
const [sale, all] = ['package-lock.json', 'tools/package-lock.json'].map((file) => (read(file) as Project).packages);

/** Not in the registry yet: what is used of it is declared in the library. */
const DECLARED = ['@nestjs/locks'];

/** Packages that the files of a folder import, types included. */
function importedIn(folder: string): string[] {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'));
  const imports = files.flatMap((file) => ts.preProcessFile(readFileSync(join(folder, file), 'utf8')).importedFiles);
  const names = imports.flatMap(({ fileName }) => /^(?!\.|node:)(@[^/]+\/)?[^/]+/.exec(fileName)?.[0] ?? []);
  return [...new Set(names)].filter((name) => !DECLARED.includes(name));
}

/** Loaded by NestJS and TypeORM, when the sale asks for them. */
const LOADED = ['@nestjs/platform-express', 'mysql2', 'pg'];
/** Taken where they are installed, and done without where not: the types are enough. */
const TAKEN = ['better-sqlite3'];

/** `npm test` has more packages installed: it would not notice that `npm start` lacks one. */
describe('the packages of a fresh clone', () => {
  it('are all that the library and the sale import', () => {
    const { dependencies, devDependencies } = read('package.json') as Record<string, Record<string, string>>;
    const installed = Object.keys({ ...dependencies, ...devDependencies, 'nestjs-locked': '' });
    for (const name of TAKEN) if (installed.includes(`@types/${name}`)) installed.push(name);
    const imported = [...['lib', 'sample-app'].flatMap(importedIn), ...LOADED];
    expect(imported).toEqual(expect.arrayContaining(['ms', 'libsql', 'commander', '@nestjs/common']));
    expect(imported.filter((name) => !installed.includes(name))).toEqual([]);
  });

  it('have types of all of them', () => {
    const { dependencies, devDependencies } = read('package.json') as Record<string, Record<string, string>>;
    const typesOf = (name: string) => `@types/${name.replace('@', '').replace('/', '__')}`;
    const ofTheirOwn = (name: string): boolean =>
      readdirSync(join('node_modules', name), { recursive: true, encoding: 'utf8' }).some(
        (file) => file.endsWith('.d.ts') && !file.includes('node_modules/'),
      );
    const imported = ['lib', 'sample-app'].flatMap(importedIn).filter((name) => name !== 'nestjs-locked');
    const untyped = imported.filter(
      (name) => !(typesOf(name) in { ...dependencies, ...devDependencies }) && !ofTheirOwn(name),
    );
    expect(untyped).toEqual([]);
  });

  it('need not be compiled', () => {
    expect(Object.keys(sale!).filter((path) => sale![path]?.hasInstallScript)).toEqual([]);
  });

  it('are those that specs run with, in the same versions', () => {
    const versions = (packages: Project['packages'] = {}) =>
      Object.keys(sale!).map((path) => (path === '' ? path : `${path} ${packages[path]?.version}`));
    expect(versions(all)).toEqual(versions(sale));
  });

  it.each(['@nestjs/common', '@nestjs/core', 'rxjs', 'reflect-metadata', 'typeorm', 'ioredis'])(
    'hold one copy of %s, with those of tests and benches too',
    (name) => {
      const copies = Object.keys(all!).filter((path) => path.endsWith(`node_modules/${name}`));
      expect(copies).toEqual([`node_modules/${name}`]);
    },
  );
});
