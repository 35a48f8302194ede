import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const ORIGIN = 'http://site.invalid';

/**
 * Returns the links of a built site whose page, file or anchor does not exist, each as `<page>: <link>`.
 *
 * @param base the path at which the site is served, such as `/`
 */
export function findDeadSiteLinks(folder: string, base: string): string[] {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.html'));
  const pages = new Map(files.map((file) => [join(folder, file), readFileSync(join(folder, file), 'utf8')]));
  const exists = ({ pathname, hash }: URL) => {
    if (!pathname.startsWith(base)) return false;
    const file = join(folder, decodeURIComponent(pathname.replace(/\/$/, '/index.html').slice(base.length)));
    if (hash === '') return existsSync(file);
    return pages.get(file)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) ?? false;
  };
  return [...pages].flatMap(([path, html]) => {
    const file = relative(folder, path);
    const matches = html.matchAll(/<(?:a|img)\b[^>]* (?:href|src)="([^"]*)"/g);
    return [...new Set([...matches].map(([, link = '']) => link))]
      .filter((link) => {
        const url = new URL(link, `${ORIGIN}${base}${file}`);
        return url.origin === ORIGIN && !exists(url);
      })
      .map((link) => `${file}: ${link}`);
  });
}
