import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { readPages } from './snippet.js';

/** A temporary folder with the complete files of a page. snippets.spec.ts checks their types. */
export class ExampleProject {
  #addedFiles = 0;

  private constructor(private readonly folder: string) {}

  static async create(page: string): Promise<ExampleProject> {
    // The folder is inside the repository, so that the imports resolve.
    await mkdir('.tmp', { recursive: true });
    const folder = await mkdtemp(resolve('.tmp/example-'));
    for (const { file, code } of (await readPages()).get(page) ?? []) {
      if (!file) continue;
      await mkdir(dirname(join(folder, file)), { recursive: true });
      await writeFile(join(folder, file), code);
    }
    return new ExampleProject(folder);
  }

  /** @param file a path such as `src/app.module.ts` */
  async importFile<Exports>(file: string): Promise<Exports> {
    return (await import(join(this.folder, file))) as Exports;
  }

  /** Adds the code as a new file in `src`, and imports it. */
  async importCode<Exports>(code: string): Promise<Exports> {
    this.#addedFiles += 1;
    const file = `src/added-${this.#addedFiles}.ts`;
    await writeFile(join(this.folder, file), code);
    return await this.importFile(file);
  }

  remove(): Promise<void> {
    return rm(this.folder, { recursive: true });
  }
}
