// Installs a folder of database clients in tools/, and generates a Prisma client for each schema in it. Run by the specs
// that use the folder, possibly by several at once.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { withInstallLock } from './support/install-lock.mjs';
import { install } from './support/install.mjs';
import { main, ROOT } from './support/script.mjs';

await main(async () => {
  const [name] = process.argv.slice(2);
  const cwd = join(ROOT, 'tools', name);
  await withInstallLock(name, () => {
    install(`tools/${name}`);
    // Prisma's native engines are not needed. Setting their paths stops Prisma from downloading them.
    const engines = {
      PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
      PRISMA_QUERY_ENGINE_LIBRARY: join(cwd, '.npmrc'),
    };
    const env = { ...process.env, CHECKPOINT_DISABLE: '1', ...engines };
    for (const schema of readdirSync(cwd).filter((file) => file.endsWith('.prisma'))) {
      const output = join(cwd, 'node_modules/.generated', basename(schema, '.prisma'));
      const [source, stamp] = [readFileSync(join(cwd, schema), 'utf8'), join(output, '.source')];
      if (existsSync(stamp) && readFileSync(stamp, 'utf8') === source) continue;
      rmSync(output, { recursive: true, force: true });
      execFileSync(process.execPath, ['node_modules/prisma/build/index.js', 'generate', `--schema=${schema}`], {
        cwd,
        env,
      });
      writeFileSync(stamp, source);
    }
  });
});
