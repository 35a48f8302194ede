// Compiles lib/nest/dashboard/page into page.generated.ts. With --check, only fails if that file is out of date.
//
// The page ships as a string, because an application's bundler or coverage tool rewrites code but leaves strings alone,
// and because a bundled application has no files to read.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { minifySync, transformSync } from '@swc/core';
import { main, ROOT, ScriptError } from './support/script.ts';

const SOURCES = join(ROOT, 'lib/nest/dashboard/page');
const OUTPUT = join(ROOT, 'lib/nest/dashboard/page.generated.ts');

const read = (name) => readFileSync(join(SOURCES, name), 'utf8');
const collapseWhitespace = (text) => text.replaceAll(/\s+/g, ' ').trim();
const hash = (text) => `sha256-${createHash('sha256').update(text).digest('base64')}`;

/** Wraps each file as a CommonJS module. The files may import types from anywhere, but values only from each other. */
function bundleScript() {
  const names = readdirSync(SOURCES).filter((name) => name.endsWith('.ts'));
  const modules = names.sort().map((name) => {
    const jsc = { parser: { syntax: 'typescript' }, target: 'es2022' };
    const { code } = transformSync(read(name), { swcrc: false, jsc, module: { type: 'commonjs' } });
    return `'./${name.replace(/\.ts$/, '.js')}': (exports, require) => {${code}}`;
  });
  const bundle = `(() => {
    const modules = {${modules.join(',')}};
    const loaded = {};
    const load = (name) => {
      if (!loaded[name]) modules[name]((loaded[name] = {}), load);
      return loaded[name];
    };
    load('./page.entry.js');
  })();`;
  return minifySync(bundle, { compress: true, mangle: true }).code;
}

function generate() {
  const script = bundleScript();
  const style = collapseWhitespace(read('page.css').replaceAll(/\/\*.*?\*\//gs, ''));
  const html = collapseWhitespace(read('page.html'))
    .replace('<style></style>', () => `<style>${style}</style>`)
    .replace('<script></script>', () => `<script>${script}</script>`);
  return [
    '// Generated from the folder `page` by `node scripts/dashboard-page.ts`. Do not edit.',
    '',
    `export const SCRIPT_HASH = '${hash(script)}';`,
    `export const STYLE_HASH = '${hash(style)}';`,
    // Without the cast, the declaration file would repeat the page as a literal type.
    `export const PAGE_HTML =\n  \`${html.replaceAll(/\\|`|\$\{/g, '\\$&')}\` as string;`,
    '',
  ].join('\n');
}

await main(() => {
  const source = generate();
  if (!process.argv.includes('--check')) writeFileSync(OUTPUT, source);
  else if (readFileSync(OUTPUT, 'utf8').replaceAll('\r\n', '\n') !== source)
    throw new ScriptError('page.generated.ts is out of date. Run: node scripts/dashboard-page.ts');
});
