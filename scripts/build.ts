// `npm run build`, and two hooks of npm. `prepack` runs before `npm pack`. `preprepare` runs after `npm ci` or
// `npm install` in this repository, and so also in the temporary clone of an installation from a git URL.
//
// `prepare` would replace both, but npm warns about that script on every installation of the tarball.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { printFromHook } from './support/hook-output.ts';
import { main, ROOT, ScriptError } from './support/script.ts';

await main(async () => {
  const isInstalling = process.env.npm_lifecycle_event === 'preprepare';
  if (!existsSync(join(ROOT, 'node_modules/@nestjs/cli'))) {
    // `npm ci --omit=dev` runs the hook too, and must succeed.
    const exitCode = isInstalling ? 0 : 1;
    throw new ScriptError('Not built: the development packages are not installed. To build, run: npm ci', exitCode);
  }
  const { build } = await import('./support/build.ts');
  await build(isInstalling ? printFromHook : console.error);
});
