// `npm run build`, and npm's `prepare` hook: after `npm ci`, before `npm pack`, and on installation from a git URL.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { printFromHook } from './support/hook-output.ts';
import { main, ROOT } from './support/script.ts';

await main(async () => {
  const isHook = process.env.npm_lifecycle_event === 'prepare';
  // `npm ci --omit=dev` runs the hook, too.
  if (isHook && !existsSync(join(ROOT, 'node_modules/@nestjs/cli'))) {
    console.error('Not built: the development packages are not installed.');
    return;
  }
  const { build } = await import('./support/build.ts');
  await build(isHook ? printFromHook : console.error);
});
