// Reads the quick start, and makes the edits that its text describes.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, ScriptError } from '../support/script.ts';

const PAGE = 'docs/guides/quick-start.md';

/** Returns the page's code blocks by heading. */
export function readSections(): Map<string, string[]> {
  const sections = readFileSync(join(ROOT, PAGE), 'utf8').split(/^## /m);
  const listBlocks = (section: string) => [...section.matchAll(/^```\w*\n(.*?)^```$/gms)].map(([, code = '']) => code);
  return new Map(sections.map((section) => [section.split('\n', 1)[0] ?? '', listBlocks(section)]));
}

/** Adds the imports, controllers and providers of the page's AppModule that an existing one lacks. */
export function addToModule(source: string, block: string): string {
  let changed = source;
  for (const [, start = '', entries = ''] of block.matchAll(/^ {2}(\w+: \[)(.*?),?\s*\],$/gms)) {
    const added = entries.split(', ').filter((entry) => !source.includes(entry));
    changed = replacePassage(changed, start, `${start}${added.join(', ')}, `);
  }

  const statements = (block.match(/^import .*\n/gm) ?? []).filter((statement) => !source.includes(statement));
  return statements.join('') + changed;
}

/** Adds the page's call of `enableShutdownHooks()` to an existing main.ts. */
export function addToMain(source: string, block: string): string {
  const call = /^.*enableShutdownHooks.*\n/m.exec(block)?.[0];
  if (!call) throw new ScriptError(`The main.ts of ${PAGE} does not call enableShutdownHooks().`);
  return replacePassage(source, '  await app.listen', `${call}  await app.listen`);
}

/** Adds a block's import statement to the source of the service, and replaces `sell()` with the block's method. */
export function addLock(source: string, block: string): string {
  const [statement, method] = block.split('\n\n');
  if (!method) throw new ScriptError(`This block of ${PAGE} must have an import and a method:\n${block}`);
  return `${statement}\n${replacePassage(source, /^ {2}async sell.*?^ {2}\}$/ms, method)}`;
}

/** @throws ScriptError if the code lacks the passage */
export function replacePassage(code: string, passage: string | RegExp, replacement: string): string {
  const changed = code.replace(passage, () => replacement);
  if (changed === code) throw new ScriptError(`To follow ${PAGE}, this code must contain ${String(passage)}:\n${code}`);
  return changed;
}
