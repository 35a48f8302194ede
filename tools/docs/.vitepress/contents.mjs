// Reads docs/README.md, the table of contents from which the sidebar and llms.txt are built.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

const API_INDEX = 'docs/api/README.md';

/** Returns each `##` heading with the pages that are listed under it. Paths are relative to `root`. */
export function readContents(root) {
  const [, ...sections] = readFileSync(join(root, 'docs/README.md'), 'utf8').split(/^## /m);
  return sections.map((section) => ({
    title: section.slice(0, section.indexOf('\n')),
    pages: [...section.matchAll(/^( *)- \[(.+?)\]\((.+?)\)/gm)]
      .map(([, indent, title, link]) => ({
        title: title.replaceAll('`', ''),
        path: posix.join('docs', link),
        isNested: indent !== '',
      }))
      .flatMap((page) => (page.path === API_INDEX ? [page, ...readApiPages(root)] : page)),
  }));
}

/** Returns the page of each entry point, from the table in the generated index. */
function readApiPages(root) {
  const rows = readFileSync(join(root, API_INDEX), 'utf8').matchAll(/^\| \[`(.+?)`\]\((.+?)\)/gm);
  return [...rows].map(([, entryPoint, link]) => ({
    title: posix.basename(entryPoint),
    path: posix.join('docs/api', link),
    isNested: true,
  }));
}

export function toSidebar(contents) {
  return contents.map(({ title, pages }, index) => {
    const items = [];
    for (const page of pages) {
      const item = { text: page.title, link: `/${page.path}` };
      if (page.isNested) (Object.assign(items.at(-1), { collapsed: true }).items ??= []).push(item);
      else items.push(item);
    }
    return { text: title, items, collapsed: index > 0 };
  });
}

/** @see https://llmstxt.org */
export function toLlmsText(contents, { title, description, base }) {
  const sections = contents.map(({ title: heading, pages }) =>
    [`## ${heading}\n`, ...pages.map((page) => `- [${page.title}](${base}${page.path})`)].join('\n'),
  );
  return `${[`# ${title}`, `> ${description}`, ...sections].join('\n\n')}\n`;
}
