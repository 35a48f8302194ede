import { existsSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { findDeadLinks } from './links.js';

const pageNames = [
  'README.md',
  ...(await readdir('docs', { recursive: true })).filter((name) => name.endsWith('.md')).map((name) => `docs/${name}`),
];
const otherFiles = ['CONTRIBUTING.md', 'SECURITY.md', 'CHANGELOG.md', 'LICENSE'];
const texts = new Map(
  await Promise.all([...pageNames, ...otherFiles].map(async (name) => [name, await readFile(name, 'utf8')] as const)),
);
const getSection = (page: string, heading: string): string =>
  texts.get(page)?.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';

it.each([...texts.keys()])('every link in %s points to an existing file and heading', (page) => {
  const read = (path: string): string => texts.get(path) ?? readFileSync(path, 'utf8');
  expect(findDeadLinks(page, { has: existsSync, read })).toEqual([]);
});

/** Where the figures of one bullet under "Headline figures" come from. */
interface Headline {
  /** Selects the bullet in README.md. */
  readonly bullet: RegExp;
  readonly page: string;
  /**
   * One pattern for each number in the bullet, in the bullet's order. Its group captures that number at its first match
   * in the page.
   */
  readonly figures: readonly RegExp[];
}

const HEADLINES: readonly Headline[] = [
  {
    bullet: /flash sale/,
    page: 'docs/reference/performance.md',
    figures: [/│ stock +│ +([\d,]+)/, /│ sold +│ +([\d,]+)/, /│ sold +│[^│]+│ +([\d,]+)/],
  },
  { bullet: /µs/, page: 'docs/reference/performance.md', figures: [/^\| `decorator`.*?([\d.]+) µs/m] },
  {
    bullet: /SET NX PX/,
    page: 'docs/reference/performance.md',
    figures: [/processes with (\d+) workers each/, /^\| `redis-contended`.*?([\d.]+) × the grants/m],
  },
  {
    bullet: /faults\.md/,
    page: 'docs/reference/faults.md',
    figures: [/matrix has (\d+) cells/, /^\| Passed[^|]*\| (\d+)/m, /^\| \[Known limit[^|]*\| (\d+)/m],
  },
];

/** Ignores code spans, link targets and names such as p99. */
function extractNumbers(text: string): string[] {
  return text.replace(/`[^`]*`|\]\([^)]*\)/g, '').match(/\b\d+(?:[.,]\d+)*/g) ?? [];
}

describe('README.md', () => {
  it('fits the complete example on its first screen', () => {
    const [first = ''] = texts.get('README.md')?.split('\n## ') ?? [];
    expect(first.trimEnd().split('\n').length).toBeLessThanOrEqual(60);
  });

  it('links to every page', () => {
    const pages = getSection('README.md', 'Pages');
    // The index of the API reference links to its other pages.
    const listed = pageNames.slice(1).filter((name) => !name.startsWith('docs/api/') || name.endsWith('/README.md'));
    for (const name of listed) expect(pages).toContain(`(${name})`);
  });

  describe('headline figures', () => {
    const paragraphs = getSection('README.md', 'Headline figures').split(/\n(?=- )|\n\n/);

    it.each(HEADLINES)('the bullet that matches $bullet has the figures of $page', ({ bullet, page, figures }) => {
      const measured = figures.map(
        (figure) => figure.exec(texts.get(page) ?? '')?.[1] ?? `no match for ${figure.source}`,
      );
      const stated = paragraphs.filter((text) => bullet.test(text)).flatMap(extractNumbers);
      expect(stated).toEqual(measured);
    });

    it('every figure has a source in HEADLINES', () => {
      const unchecked = paragraphs.filter((text) => !HEADLINES.some(({ bullet }) => bullet.test(text)));
      expect(unchecked.filter((text) => extractNumbers(text).length > 0)).toEqual([]);
    });
  });
});
