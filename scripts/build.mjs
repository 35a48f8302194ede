// `npm run build`, and npm's `prepare` hook: after `npm ci`, before `npm pack`, and on installation from a git URL.
import './support/node-version.mjs';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { main, ROOT } from './support/script.mjs';

await main(async () => {
  // `npm ci --omit=dev` runs the hook, too.
  if (process.env.npm_lifecycle_event === 'prepare' && !existsSync(join(ROOT, 'node_modules/@nestjs/cli'))) {
    console.error('Not built: the development packages are not installed.');
    return;
  }
  const { build } = await import('./support/build.mjs');
  await build();
});
