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

async function writeReference(folder) {
  const { generatePages } = await import('../tools/checks/public-api/pages.mjs');
  for (const [name, text] of await generatePages()) writeFileSync(join(folder, name), text);
}

async function assertSameFiles(committed, actual, problem) {
  await capture('diff', ['-ru', `--exclude=${basename(CHECKSUM)}`, committed, actual]).catch(({ message }) => {
    throw new ScriptError(`${message}\n\n${problem} npm run api:update`);
  });
}

function replaceFolder(committed, actual) {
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
      return writeFileSync(CHECKSUM, computeChecksum(declarations, REFERENCE));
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
