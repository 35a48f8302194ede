import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { matchesLockFile } from '../../../scripts/support/install.ts';

type Packages = Record<string, { version?: string; hasInstallScript?: true; optional?: true }>;

const read = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'));
const { packages } = read('package-lock.json') as { packages: Packages };

describe('the default install', () => {
  it('compiles nothing: every install script is denied', () => {
    const { allowScripts } = read('package.json') as { allowScripts: Record<string, boolean> };
    // npm can also run node-gyp for a package without an install script.
    const hasScript = (path: string) => packages[path]?.hasInstallScript ?? existsSync(join(path, 'binding.gyp'));
    const withScripts = Object.keys(packages).filter(hasScript);
    const names = withScripts.map((path) => path.split('node_modules/').at(-1));
    expect(allowScripts).toEqual(Object.fromEntries(names.map((name) => [name, false])));
  });

  it.each(['@nestjs/common', '@nestjs/core', 'rxjs', 'reflect-metadata', 'typeorm', 'ioredis'])(
    'contains one copy of %s',
    (name) => {
      const copies = Object.keys(packages).filter((path) => path.endsWith(`node_modules/${name}`));
      expect(copies).toEqual([`node_modules/${name}`]);
    },
  );
});

describe('matchesLockFile()', () => {
  const LOCKED: Packages = { '': {}, a: { version: '1.0.0' }, darwin: { version: '1.0.0', optional: true } };
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-install-'));
    mkdirSync(join(folder, 'node_modules'));
    writeFileSync(join(folder, 'package-lock.json'), JSON.stringify({ packages: LOCKED }));
  });

  afterEach(() => rmSync(folder, { recursive: true }));

  it('rejects a fresh clone', () => {
    expect(matchesLockFile(folder)).toBe(false);
  });

  it.each([
    ['accepts a missing optional package', { a: { version: '1.0.0' } }, true],
    ['rejects a missing package', {}, false],
    ['rejects another version', { a: { version: '1.0.1' } }, false],
    ['rejects an extra package', { a: { version: '1.0.0' }, b: { version: '1.0.0' } }, false],
  ])('%s', (_title, installed, matches) => {
    writeFileSync(join(folder, 'node_modules/.package-lock.json'), JSON.stringify({ packages: installed }));
    expect(matchesLockFile(folder)).toBe(matches);
  });
});
