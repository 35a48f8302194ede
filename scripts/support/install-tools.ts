import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { withInstallLock } from './install-lock.ts';
import { install, matchesLockFile } from './install.ts';
import { ROOT } from './script.ts';

/** Returns the Prisma schemas in a folder whose client is missing or out of date. */
function listStaleSchemas(folder: string) {
  return readdirSync(folder)
    .filter((file) => file.endsWith('.prisma'))
    .map((schema) => {
      const output = join(folder, 'node_modules/.generated', basename(schema, '.prisma'));
      return { schema, output, source: readFileSync(join(folder, schema), 'utf8'), stamp: join(output, '.source') };
    })
    .filter(({ source, stamp }) => !existsSync(stamp) || readFileSync(stamp, 'utf8') !== source);
}

export function areToolsInstalled(name: string): boolean {
  const folder = join(ROOT, 'tools', name);
  return matchesLockFile(folder) && listStaleSchemas(folder).length === 0;
}

/** Installs a folder of `tools/`, and generates a Prisma client for each schema in it. */
export async function installTools(name: string): Promise<void> {
  const cwd = join(ROOT, 'tools', name);
  await withInstallLock(name, () => {
    install(`tools/${name}`);
    // Prisma's native engines are not needed. Setting their paths stops Prisma from downloading them.
    const engines = { PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, PRISMA_QUERY_ENGINE_LIBRARY: join(cwd, '.npmrc') };
    const options = { cwd, env: { ...process.env, CHECKPOINT_DISABLE: '1', ...engines } };
    for (const { schema, output, source, stamp } of listStaleSchemas(cwd)) {
      rmSync(output, { recursive: true, force: true });
      execFileSync(process.execPath, ['node_modules/prisma/build/index.js', 'generate', `--schema=${schema}`], options);
      writeFileSync(stamp, source);
    }
  });
}
