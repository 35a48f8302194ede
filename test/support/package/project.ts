import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { cp, mkdir, mkdtemp, realpath, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** A value in the `exports` of package.json, without or with conditions. */
type ExportTarget = { readonly types: string } | { readonly default: { readonly types: string } };

/**
 * A temporary project with one version of this package installed. It is created inside the repository's `node_modules`,
 * so all other packages resolve from there.
 */
export class Project {
  private constructor(readonly folder: string) {}

  /** @param tarball the output of `npm pack` for the version to install */
  static async fromTarball(tarball: string): Promise<Project> {
    const project = await Project.#create();
    await mkdir(project.packageFolder, { recursive: true });
    await promisify(execFile)('tar', ['-xzf', tarball, '-C', project.packageFolder, '--strip-components=1']);
    return project;
  }

  static async #create(): Promise<Project> {
    // Node reports the real path of a module, and `node_modules` may be a symbolic link.
    const project = new Project(await mkdtemp(join(await realpath('node_modules'), '.nestjs-locked-project-')));
    await mkdir(join(project.folder, 'node_modules'));
    await writeFile(join(project.folder, 'package.json'), '{ "type": "module" }');
    return project;
  }

  get packageFolder(): string {
    return join(this.folder, 'node_modules/nestjs-locked');
  }

  /** The declaration file of each subpath, as an ES module resolves it. */
  entries(): { readonly subpath: string; readonly file: string }[] {
    const text = readFileSync(join(this.packageFolder, 'package.json'), 'utf8');
    const { exports } = JSON.parse(text) as { exports: Record<string, string | ExportTarget> };
    return Object.entries(exports).flatMap(([subpath, target]) => {
      if (typeof target === 'string') return [];
      const types = 'types' in target ? target.types : target.default.types;
      return [{ subpath, file: join(this.packageFolder, types) }];
    });
  }

  /** Copies a file or folder of this repository to the same relative path in the project. */
  async copy(path: string): Promise<void> {
    await cp(path, join(this.folder, path), { recursive: true });
  }

  remove(): Promise<void> {
    return rm(this.folder, { recursive: true, force: true });
  }
}
