// Both versions of TypeScript declare the command `tsc`, so node_modules/.bin has either one. Call them by their paths.
import { existsSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { capture } from './run.ts';
import { ROOT } from './script.ts';

/** TypeScript 7 is a native program in an optional package, which `--omit=optional` and rare platforms lack. */
function hasNativeCompiler(root) {
  const manifest = join(root, 'node_modules/typescript-7/package.json');
  if (!existsSync(manifest)) return false;
  try {
    // pnpm links a package into node_modules, and keeps its dependencies beside the target of the link.
    createRequire(realpathSync(manifest)).resolve(
      `@typescript/typescript-${process.platform}-${process.arch}/package.json`,
    );
    return true;
  } catch (error) {
    if (error.code === 'MODULE_NOT_FOUND') return false;
    throw error;
  }
}

/** Returns the major version and the path of the fastest compiler that is installed. */
export function findCompiler(root = ROOT) {
  if (hasNativeCompiler(root)) return { version: 7, path: join(root, 'node_modules/typescript-7/bin/tsc') };
  return { version: 6, path: join(root, 'node_modules/typescript/bin/tsc') };
}

/** Runs `tsc` with these arguments. If it fails, the error contains its output. */
export async function compile(args, options) {
  await capture(process.execPath, [findCompiler().path, ...args], options);
}
