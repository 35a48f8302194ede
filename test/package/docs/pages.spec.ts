import { existsSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { findDeadLinks } from './links.js';

const pageNames = [
  'README.md',
  ...(await readdir('docs', { recursive: true })).filter((name) => name.endsWith('.md')).map((name) => `docs/${name}`),
];
const otherFiles = ['CONTRIBUTING.md', 'SECURITY.md', 'CHANGELOG.md', 'LICENSE', 'sample-app/README.md'];
const texts = new Map(
  await Promise.all([...pageNames, ...otherFiles].map(async (name) => [name, await readFile(name, 'utf8')] as const)),
);
const getSection = (page: string, heading: string): string =>
  texts.get(page)?.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';

it.each([...texts.keys()])('every link in %s points to an existing file and heading', (page) => {
  const read = (path: string): string => texts.get(path) ?? readFileSync(path, 'utf8');
  expect(findDeadLinks(page, { has: existsSync, read })).toEqual([]);
});

/** The generated blocks under "Headline figures", and the page that documents the figures of each block. */
const FIGURE_BLOCKS = [
  { name: 'benchmark figures', page: 'docs/reference/performance.md' },
  { name: 'fault figures', page: 'docs/reference/faults.md' },
];

/** The pages that README.md must link to. */
const FEATURE_PAGES = [
  'guides/quick-start',
  'reference/fencing',
  'recipes/shared-locks',
  'guides/cron-jobs',
  'recipes/caches',
  'integrations/message-consumers',
  'guides/testing',
  'operations/monitoring',
  'operations/command-line',
  'operations/dashboard',
  'guides/do-i-need-a-lock',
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

describe('README.md', () => {
  const readme = texts.get('README.md') ?? '';

  it('shows the example, the installation and the commands of a clone on its first screen, in that order', () => {
    expect(readme.split('\n').slice(0, 50).join('\n')).toMatch(/@Locked\(.*^npm install .*^npm start .*^npm test /ms);
  });

  it('has at most 170 lines', () => {
    expect(readme.trimEnd().split('\n').length).toBeLessThanOrEqual(170);
  });

  it('links to every feature before it lists the guarantees', () => {
    const [overview = ''] = readme.split('\n## Guarantees\n');
    const targets = FEATURE_PAGES.map((page) => `docs/${page}.md`);
    expect(targets.filter((target) => !overview.includes(`](${target}`))).toEqual([]);
  });

  describe('headline figures', () => {
    const section = getSection('README.md', 'Headline figures');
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
