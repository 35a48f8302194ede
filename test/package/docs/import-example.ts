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
