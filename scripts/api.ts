// Checks that the API reports in api/ and the API reference in docs/api/ match the code, and that the public API is
// documented. `npm run api:update` (--update) regenerates both.
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { computeChecksum } from '../tools/checks/public-api/checksum.mjs';
import { build } from './support/build.ts';
import { installCheckTools } from './support/check-tools.ts';
import { capture } from './support/run.ts';
import { main, ROOT, ScriptError } from './support/script.ts';

const REPORTS = join(ROOT, 'api');
const REFERENCE = join(ROOT, 'docs/api');
/** Written by the last update. While it matches, the check skips TypeDoc, which takes several seconds. */
const CHECKSUM = join(REPORTS, 'reference.sha256');

async function writeReference(folder: string): Promise<void> {
  const { generatePages } = await import('../tools/checks/public-api/pages.mjs');
  const pages = (await generatePages()) as Iterable<[name: string, text: string]>;
  for (const [name, text] of pages) writeFileSync(join(folder, name), text);
}

async function assertSameFiles(committed: string, actual: string, problem: string): Promise<void> {
  await capture('diff', ['-ru', `--exclude=${basename(CHECKSUM)}`, committed, actual]).catch((error: unknown) => {
    throw new ScriptError(`${(error as Error).message}\n\n${problem} npm run api:update`);
  });
}

function replaceFolder(committed: string, actual: string): void {
  rmSync(committed, { recursive: true, force: true });
  cpSync(actual, committed, { recursive: true });
}

await main(async () => {
  await installCheckTools();
  // This module imports packages that may only just have been installed.
  const { writeReports } = await import('../tools/checks/public-api/reports.mjs');
  await build();
  const temp = mkdtempSync(join(tmpdir(), 'nestjs-locked-api-'));
  try {
    const [reports, reference] = [join(temp, 'reports'), join(temp, 'reference')];
    for (const folder of [reports, reference]) mkdirSync(folder);
    const declarations = writeReports(reports, temp);
    if (process.argv.includes('--update')) {
      await writeReference(reference);
      replaceFolder(REPORTS, reports);
      replaceFolder(REFERENCE, reference);
      writeFileSync(CHECKSUM, computeChecksum(declarations, REFERENCE));
      return;
    }
    await assertSameFiles(REPORTS, reports, 'The public API has changed. If that is intended, run:');
    const isGenerated = existsSync(CHECKSUM) && existsSync(REFERENCE);
    if (isGenerated && readFileSync(CHECKSUM, 'utf8') === computeChecksum(declarations, REFERENCE)) return;
    await writeReference(reference);
    await assertSameFiles(REFERENCE, reference, 'The API reference is out of date. Run:');
  } finally {
    rmSync(temp, { recursive: true, force: true });
  }
});
