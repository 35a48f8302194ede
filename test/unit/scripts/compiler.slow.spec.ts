import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findCompiler } from '../../../scripts/support/compiler.ts';

const NATIVE_PACKAGE = `@typescript/typescript-${process.platform}-${process.arch}`;

describe('findCompiler()', () => {
  let root: string;

  function addPackage(path: string): void {
    mkdirSync(join(root, path), { recursive: true });
    writeFileSync(join(root, path, 'package.json'), '{}');
  }

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'nestjs-locked-compiler-'));
    addPackage('node_modules/typescript');
  });

  afterEach(() => rmSync(root, { recursive: true }));

  it('prefers TypeScript 7', () => {
    addPackage('node_modules/typescript-7');
    addPackage(`node_modules/${NATIVE_PACKAGE}`);
    expect(findCompiler(root)).toEqual({ version: 7, path: join(root, 'node_modules/typescript-7/bin/tsc') });
  });

  it('finds the native program in the layout of pnpm', () => {
    addPackage('store/node_modules/typescript');
    addPackage(`store/node_modules/${NATIVE_PACKAGE}`);
    symlinkSync(join(root, 'store/node_modules/typescript'), join(root, 'node_modules/typescript-7'), 'junction');
    expect(findCompiler(root).version).toBe(7);
  });

  it('falls back to TypeScript 6 if the native program is missing', () => {
    addPackage('node_modules/typescript-7');
    expect(findCompiler(root)).toEqual({ version: 6, path: join(root, 'node_modules/typescript/bin/tsc') });
  });
});
