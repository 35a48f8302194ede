import { readFile } from 'node:fs/promises';

/**
 * Returns the text between a heading of a page and the next heading.
 * @throws Error if the page has no such heading
 */
export async function readSection(page: string, heading: string): Promise<string> {
  const sections = (await readFile(page, 'utf8')).split(/^#+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no heading "${heading}".`);
  return section;
}

/**
 * Returns the code blocks between a heading of a page and the next heading, so that a spec can run what the page shows.
 * @throws Error if the page has no such heading
 */
export async function readCodeBlocks(page: string, heading: string): Promise<string[]> {
  const section = await readSection(page, heading);
  return [...section.matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, code = '']) => code);
}
