import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { readContents, toLlmsText, toSidebar } from './contents.mjs';
import { search } from './search.mjs';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const { name, description, version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const contents = readContents(root);
const PUBLISHED = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', 'docs'];
const ICON = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><text y="13" font-size="13">🔒</text></svg>';

export default defineConfig({
  title: name,
  description,
  base: process.env.DOCS_BASE ?? '/',
  head: [['link', { rel: 'icon', href: `data:image/svg+xml,${encodeURIComponent(ICON)}` }]],
  srcDir: root,
  srcExclude: [
    ...readdirSync(root).filter((path) => ![...PUBLISHED, 'tools'].includes(path)),
    ...readdirSync(join(root, 'tools')).flatMap((name) => (name === 'docs' ? [] : `tools/${name}`)),
  ].flatMap((path) => [path, `${path}/**`]),
  outDir: join(root, '.tmp/site'),
  rewrites: { 'tools/docs/home.md': 'index.md' },
  // scripts/docs.ts checks the links of the built pages, with their anchors.
  ignoreDeadLinks: true,
  markdown: {
    // A link to a heading must work both here and on GitHub.
    anchor: { slugify: (heading) => slug(heading) },
  },
  vite: {
    // The pages are outside this folder, so its packages cannot be found from there.
    resolve: { alias: [{ find: /^vue(?=\/|$)/, replacement: join(root, 'tools/docs/node_modules/vue') }] },
    plugins: [{ name: 'no-prebundling', configResolved: ({ optimizeDeps }) => void (optimizeDeps.include = []) }],
    // The search index is one large chunk, which loads on demand.
    build: { chunkSizeWarningLimit: 2_000 },
  },
  themeConfig: {
    nav: [
      { text: 'Overview', link: '/README.md' },
      { text: 'Quick start', link: '/docs/guides/quick-start.md' },
      { text: 'API', link: '/docs/api/README.md' },
      { text: version, link: '/CHANGELOG.md' },
    ],
    sidebar: toSidebar(contents),
    outline: [2, 3],
    search,
  },
  // llms.txt links to the Markdown of the pages.
  buildEnd({ outDir, site }) {
    for (const path of PUBLISHED) cpSync(join(root, path), join(outDir, path), { recursive: true });
    writeFileSync(join(outDir, 'llms.txt'), toLlmsText(contents, site));
  },
});
