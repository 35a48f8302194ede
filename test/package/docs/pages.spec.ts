import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

const pageNames = [
  'README.md',
  ...(await readdir('docs', { recursive: true })).filter((name) => name.endsWith('.md')).map((name) => `docs/${name}`),
];
const otherFiles = ['CONTRIBUTING.md', 'SECURITY.md', 'CHANGELOG.md', 'LICENSE'];
const texts = new Map(
  await Promise.all([...pageNames, ...otherFiles].map(async (name) => [name, await readFile(name, 'utf8')] as const)),
);
const withoutCode = (text: string): string => text.replace(/^```.*?^```$/gms, '');
const getSection = (page: string, heading: string): string =>
  texts.get(page)?.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';

/** Returns the anchors that GitHub generates for the headings of a page. */
function listAnchors(page: string): string[] {
  const headings = withoutCode(texts.get(page) ?? '').matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, heading = '']) => {
    const plain = heading.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, '');
    return plain.replaceAll(' ', '-');
  });
}

it.each(pageNames)('every link in %s points to an existing file and heading', (page) => {
  const links = [...withoutCode(texts.get(page) ?? '').matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)];
  const dead = links.filter(([, path = '', anchor]) => {
    const target = path === '' ? page : join(dirname(page), path);
    if (!target.endsWith('.md') && !texts.has(target)) return !existsSync(target);
    return !texts.has(target) || (anchor !== undefined && !listAnchors(target).includes(anchor));
  });
  expect(dead.map(([link]) => link)).toEqual([]);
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
    for (const name of pageNames.slice(1)) expect(pages).toContain(`(${name})`);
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
