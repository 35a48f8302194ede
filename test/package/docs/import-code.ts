import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';

/** Imports TypeScript code from the manual as a new module. snippets.spec.ts checks its types. */
export async function importCode<Exports>(code: string): Promise<Exports> {
  // The folder is inside the repository, so that the code's imports resolve.
  await mkdir('.tmp', { recursive: true });
  const folder = await mkdtemp(resolve('.tmp/example-'));
  try {
    const file = join(folder, 'example.ts');
    await writeFile(file, code);
    return (await import(file)) as Exports;
  } finally {
    await rm(folder, { recursive: true });
  }
}

/**
 * Changes a part of an example.
 * @throws Error if the example does not have that part
 */
export function replacePart(code: string, part: string | RegExp, replacement: string): string {
  const changed = code.replace(part, () => replacement);
  if (changed === code) throw new Error(`The example does not contain ${String(part)}.`);
  return changed;
}
