// `npm run docs` serves the manual. `npm run docs:build` builds it into .tmp/site, and fails on a dead link or anchor.
// DOCS_BASE is the path at which the site is served; the default is `/`.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { install } from './support/install.ts';
import { main, ROOT, ScriptError } from './support/script.ts';
import { findDeadSiteLinks } from './support/site-links.ts';

await main(() => {
  const [command = 'dev', ...options] = process.argv.slice(2);
  install('tools/docs');
  const args = ['node_modules/vitepress/bin/vitepress.js', command, ...options];
  const { status } = spawnSync(process.execPath, args, { cwd: join(ROOT, 'tools/docs'), stdio: 'inherit' });
  if (command !== 'build' || status !== 0) return status ?? 1;
  const deadLinks = findDeadSiteLinks(join(ROOT, '.tmp/site'), process.env.DOCS_BASE ?? '/');
  if (deadLinks.length > 0) throw new ScriptError(['The site has dead links:', ...deadLinks].join('\n  '));
  console.log('The site is in .tmp/site. It has no dead links.');
  return 0;
});
