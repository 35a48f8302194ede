import { existsSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { readCodeBlocks } from '../../support/manual.js';
import { findDeadLinks } from '../../support/package/links.js';

const pageNames = [
  'README.md',
  ...(await readdir('docs', { recursive: true })).filter((name) => name.endsWith('.md')).map((name) => `docs/${name}`),
];
const otherFiles = [
  'CONTRIBUTING.md',
  'RELEASING.md',
  'WRITING.md',
  'test/README.md',
  'SECURITY.md',
  'CHANGELOG.md',
  'LICENSE',
  'sample-app/README.md',
];
const texts = new Map(
  await Promise.all([...pageNames, ...otherFiles].map(async (name) => [name, await readFile(name, 'utf8')] as const)),
);
const getSection = (page: string, heading: string): string =>
  texts.get(page)?.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';

it.each([...texts.keys()])('every link in %s points to an existing file and heading', (page) => {
  const read = (path: string): string => texts.get(path) ?? readFileSync(path, 'utf8');
  expect(findDeadLinks(page, { has: existsSync, read })).toEqual([]);
});

/** The generated blocks under "Why this library", and the page that documents the figures of each block. */
const FIGURE_BLOCKS = [
  { name: 'benchmark figures', page: 'docs/reference/performance.md' },
  { name: 'fault figures', page: 'docs/reference/faults.md' },
  { name: 'failover figures', page: 'docs/reference/faults.md' },
];

/** The pages that README.md must link to. */
const FEATURE_PAGES = [
  'reference/fencing',
  'recipes/shared-locks',
  'recipes/caches',
  'integrations/message-consumers',
  'operations/monitoring',
  'operations/command-line',
  'operations/dashboard',
  'recipes/migrating',
  'backends/choose-a-backend',
];

/** Ignores code spans, link targets and names such as p99. */
function extractNumbers(text: string): string[] {
  return text.replace(/`[^`]*`|\]\([^)]*\)/g, '').match(/\b\d+(?:[.,]\d+)*/g) ?? [];
}

it('docs/README.md, from which the sidebar is built, lists every page', () => {
  const contents = texts.get('docs/README.md') ?? '';
  // The index of the API reference links to its other pages.
  const paths = pageNames.filter((name) => !/^(docs\/)?README|^docs\/api\/(?!README)/.test(name));
  expect(paths.filter((path) => !contents.includes(`](${path.slice('docs/'.length)})`))).toEqual([]);
});

describe('the API reference', () => {
  it.each([
    ['nestjs-locked', '#lockmoduleforroot'],
    ['core', '#lockerusing'],
  ])('the index of %s links to methods, such as %s', (page, anchor) => {
    expect(getSection(`docs/api/${page}.md`, 'Index')).toContain(`](${anchor})`);
  });

  it('describes Locked by its main overload, not by the one for scheduled methods', () => {
    expect(getSection('docs/api/nestjs-locked.md', 'Index')).toMatch(/\(#locked\): (?!.*scheduled).*\block\b/);
  });

  it.each(['Verdict', 'Wrong'])('lists %s among the helper types, in the last section', (name) => {
    const lastSection = texts.get('docs/api/nestjs-locked.md')?.split('\n## ').at(-1);
    expect(lastSection).toMatch(new RegExp(`^Helper types\n.*\n### ${name}\n`, 's'));
  });
});

it("the sample's README starts with a method of stock.service.ts", async () => {
  const [method] = await readCodeBlocks('sample-app/README.md', 'Sample application');
  const service = await readFile('sample-app/src/stock/stock.service.ts', 'utf8');
  expect(service.replace(/^ {2}/gm, '')).toContain(method);
});

describe('README.md', () => {
  const readme = texts.get('README.md') ?? '';

  it('links to every feature', () => {
    const targets = FEATURE_PAGES.map((page) => `docs/${page}.md`);
    expect(targets.filter((target) => !readme.includes(`](${target}`))).toEqual([]);
  });

  describe('headline figures', () => {
    const section = getSection('README.md', 'Why this library');
    const getBlock = (name: string): string =>
      new RegExp(`^<!-- ${name} -->$(.*)^<!-- /${name} -->$`, 'ms').exec(section)?.[1] ?? '';

    it.each(FIGURE_BLOCKS)('each of the $name also appears in $page', ({ name, page }) => {
      const stated = extractNumbers(getBlock(name));
      const documented = new Set(extractNumbers(texts.get(page) ?? ''));
      expect(stated).not.toEqual([]);
      expect(stated.filter((figure) => !documented.has(figure))).toEqual([]);
    });

    it('has no figure outside the generated blocks', () => {
      const handWritten = FIGURE_BLOCKS.reduce((text, { name }) => text.replace(getBlock(name), ''), section);
      expect(extractNumbers(handWritten)).toEqual([]);
    });
  });
});
