import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';

/** Writes the files of an example, given by name, and imports the last one. snippets.spec.ts checks their types. */
export async function importExample<Exports>(files: Readonly<Record<string, string>>): Promise<Exports> {
  await mkdir('.tmp', { recursive: true });
  const folder = await mkdtemp(resolve('.tmp/example-'));
  try {
    for (const [name, code] of Object.entries(files)) await writeFile(join(folder, name), code);
    return (await import(join(folder, String(Object.keys(files).at(-1))))) as Exports;
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Like {@link importExample}, for an example with one file. */
export function importCode<Exports>(code: string): Promise<Exports> {
  return importExample({ 'example.ts': code });
}

/**
 * Returns an example with one passage replaced, for a variant that its page only describes.
 * @throws Error if the example lacks the passage
 */
export function replacePassage(code: string, passage: string | RegExp, replacement: string): string {
  const changed = code.replace(passage, replacement);
  if (changed === code) throw new Error(`The example does not contain ${String(passage)}.`);
  return changed;
}
