import { readFileSync, writeFileSync } from 'node:fs';
import { ReportError } from './source.js';

/**
 * Replaces the text between `<!-- name -->` and `<!-- /name -->` in a Markdown file.
 *
 * @throws ReportError if the markers are missing
 */
export function replaceBlock(path: string, name: string, content: string): void {
  const [start, end] = [`<!-- ${name} -->`, `<!-- /${name} -->`];
  const block = new RegExp(`${start}[^]*?${end}`);
  const text = readFileSync(path, 'utf8');
  if (!block.test(text)) throw new ReportError(`${path} has no place for the figures. Add ${start} and ${end}.`);
  writeFileSync(
    path,
    text.replace(block, () => `${start}\n\n${content}\n\n${end}`),
  );
}
