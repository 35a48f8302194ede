// Compares the public API of every subpath with its report in api/. `npm run api:update` (--update) rewrites the reports.
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CompilerState, Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { build } from './support/build.mjs';
import { capture } from './support/run.mjs';
import { main, ROOT, ScriptError } from './support/script.mjs';

const REPORTS = join(ROOT, 'api');
const MANIFEST = join(ROOT, 'package.json');

function writeReports(folder) {
  const entries = Object.entries(JSON.parse(readFileSync(MANIFEST, 'utf8')).exports)
    .filter(([, target]) => typeof target !== 'string')
    .map(([subpath, target]) => ({ name: subpath.slice(2) || 'index', types: join(ROOT, target.default.types) }));
  const files = entries.map(({ types }) => types);
  const compilerOptions = { module: 'nodenext', target: 'es2022', strict: true, skipLibCheck: true, types: ['node'] };
  const configs = entries.map(({ name, types }) =>
    ExtractorConfig.prepare({
      packageJsonFullPath: MANIFEST,
      configObject: {
        projectFolder: ROOT,
        mainEntryPointFilePath: types,
        newlineKind: 'lf',
        compiler: { overrideTsconfig: { compilerOptions, files } },
        apiReport: { enabled: true, reportFileName: name, reportFolder: folder, reportTempFolder: folder },
      },
    }),
  );
  // One compiler for all subpaths, because loading the types takes most of the time.
  const compilerState = CompilerState.create(configs[0], { additionalEntryPoints: files });
  const messageCallback = (message) => (message.handled = message.logLevel !== 'error');
  for (const config of configs) {
    const { succeeded } = Extractor.invoke(config, { localBuild: true, compilerState, messageCallback });
    if (!succeeded) throw new ScriptError(`API Extractor failed on ${config.mainEntryPointFilePath}.`);
  }
}

await main(async () => {
  await build();
  if (process.argv.includes('--update')) {
    rmSync(REPORTS, { recursive: true, force: true });
    mkdirSync(REPORTS);
    return writeReports(REPORTS);
  }
  const actual = mkdtempSync(join(tmpdir(), 'nestjs-locked-api-'));
  try {
    writeReports(actual);
    await capture('diff', ['-ru', REPORTS, actual]).catch(({ message }) => {
      throw new ScriptError(`${message}\n\nThe public API has changed. If that is intended, run: npm run api:update`);
    });
  } finally {
    rmSync(actual, { recursive: true, force: true });
  }
});
