import { posix } from 'node:path';

const CODE_BLOCKS = /^ *```.*?^ *```$/gms;
/** Captures the target of an inline link or image, of a link definition, or of an HTML element. */
const LINKS = /\]\(([^)\s]*)[^)]*\)|^\[[^\]^]+\]: *(\S+)|<\w[^>]* (?:href|src|srcset)="([^"]*)"/gm;
const URL_SCHEME = /^[a-z]+:/;

/** The files that links may point to. Paths are relative to the root of the repository or the package. */
export interface Files {
  has(path: string): boolean;
  /** Returns the text of a Markdown file. */
  read(path: string): string;
}

/** Returns the relative links and images of a page whose file or heading does not exist. */
export function findDeadLinks(page: string, files: Files): string[] {
  const text = files
    .read(page)
    .replace(CODE_BLOCKS, '')
    .replace(/(`+).+?\1/g, 'code');
  const links = new Set([...text.matchAll(LINKS)].map(([, inline, defined, html]) => inline ?? defined ?? html ?? ''));
  const anchors = new Map<string, string[]>();
  return [...links].filter((link) => {
    if (URL_SCHEME.test(link)) return false;
    const [path = '', anchor] = link.split('#');
    const target = path === '' ? page : posix.join(posix.dirname(page), path);
    if (link === '' || !files.has(target)) return true;
    if (anchor === undefined || !target.endsWith('.md')) return false;
    if (!anchors.has(target)) anchors.set(target, listAnchors(files.read(target)));
    return !anchors.get(target)?.includes(anchor);
  });
}

/** Returns the anchors that GitHub generates for the headings of a page. It numbers the anchors of equal headings. */
function listAnchors(markdown: string): string[] {
  const counts = new Map<string, number>();
  return [...markdown.replace(CODE_BLOCKS, '').matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => {
    const plain = heading.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, '');
    const anchor = plain.replaceAll(' ', '-');
    const count = counts.get(anchor) ?? 0;
    counts.set(anchor, count + 1);
    return count === 0 ? anchor : `${anchor}-${count}`;
  });
}
