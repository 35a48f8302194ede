// Compiles lib/nest/dashboard/page into page.generated.ts. With --check, only fails if that file is out of date.
//
// The page ships as a string, because an application's bundler or coverage tool rewrites code but leaves strings alone,
// and because a bundled application has no files to read.
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { main, ROOT, ScriptError } from './support/script.ts';

const SOURCES = join(ROOT, 'lib/nest/dashboard/page');
const OUTPUT = join(ROOT, 'lib/nest/dashboard/page.generated.ts');

const read = (name: string) => readFileSync(join(SOURCES, name), 'utf8');
const collapseWhitespace = (text: string) => text.replaceAll(/\s+/g, ' ').trim();
const hash = (text: string) => `sha256-${createHash('sha256').update(text).digest('base64')}`;

async function bundleScript(): Promise<string> {
  const { output } = await build({
    input: join(SOURCES, 'page.entry.ts'),
    platform: 'browser',
    tsconfig: false,
    transform: { target: 'es2022' },
    output: { format: 'iife', strict: true, minify: true },
    write: false,
  });
  return output[0].code.trim();
}

async function generate(): Promise<string> {
  const script = await bundleScript();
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

await main(async () => {
  const source = await generate();
  if (!process.argv.includes('--check')) writeFileSync(OUTPUT, source);
  else if (readFileSync(OUTPUT, 'utf8').replaceAll('\r\n', '\n') !== source)
    throw new ScriptError('page.generated.ts is out of date. Run: node scripts/dashboard-page.ts');
});
