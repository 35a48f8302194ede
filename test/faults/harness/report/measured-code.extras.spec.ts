import { readdirSync, readFileSync } from 'node:fs';
import { listMeasuredCode } from './measured-code.js';

const PACKAGE = {
  'package.json': JSON.stringify({ exports: { './x': { default: { default: './dist/lib/index.js' } } } }),
  'lib/index.ts': "export { a, type T } from './a.js';\nexport {\n  inner as b,\n} from './b.js';",
  'lib/all.ts': "export * from './index.js';",
  'lib/a.ts': '',
  'lib/b.ts': "import { c } from './c.js';",
  'lib/c.ts': "import { inner } from './b.js';",
};

function list(harness: string, files: Record<string, string> = {}): string {
  const snapshot = new Map(Object.entries({ ...PACKAGE, ...files, 'test/faults/harness/main.ts': harness }));
  return listMeasuredCode(snapshot)
    .join(' ')
    .replaceAll(/lib\/|\.ts/g, '');
}

describe('the library code that the harness runs', () => {
  it.each([
    ["import { a } from 'nestjs-locked/x';", 'a index'],
    ["import { type T, b as other } from 'nestjs-locked/x';", 'b c index'],
    ["import * as x from 'nestjs-locked/x';", 'a b c index'],
    ["import 'nestjs-locked/x';", 'a b c index'],
    ["import { a } from '../../../lib/all.js';", 'a all index'],
    ["(await import('nestjs-locked/x')).a();", 'a index'],
    ["const { a } = await import('nestjs-locked/x');", 'a b c index'],
    ["import type { T } from 'nestjs-locked/x';", ''],
    ["// await import('nestjs-locked/x');", ''],
    ["import pg from 'pg';", ''],
  ])('for %s is "%s"', (harness, expected) => {
    expect(list(harness)).toBe(expected);
  });

  it('is unknown if an import cannot be followed', () => {
    expect(() => list("import './missing.js';")).toThrow('test/faults/harness/missing.ts');
    expect(() => list("import 'nestjs-locked/y';")).toThrow('nestjs-locked/y');
    expect(() => list("import 'nestjs-locked/x';", { 'lib/a.ts': 'await import(name);' })).toThrow('string literal');
  });

  it('includes the core and every backend of this repository, but not its NestJS module or its transactions', () => {
    const paths = ['lib', 'test/faults/harness', 'test/support', 'sample-app/demos'].flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`),
    );
    const files = [...paths.filter((path) => /\.(ts|mjs)$/.test(path)), 'package.json'];
    const measured = listMeasuredCode(new Map(files.map((path) => [path, readFileSync(path, 'utf8')])));
    const backends = paths.filter((path) => /^lib\/backends\/(?!memory\/).*\.(backend|dialect|script)\.ts$/.test(path));
    expect(backends.length).toBeGreaterThan(5);
    expect(measured).toEqual(expect.arrayContaining(['lib/core/locker.ts', ...backends]));
    expect(measured.filter((path) => /^lib\/(nest|fencing\/transaction)\//.test(path))).toEqual([]);
  });
});
