import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CompilerState, Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { ROOT, ScriptError } from '../../../scripts/support/script.ts';
import { COMPILER_OPTIONS, ENTRY_POINTS, MANIFEST } from './entry-points.mjs';

/**
 * Writes the API report of each entry point to `folder`.
 *
 * @returns for each entry point, the text of all declarations that it exposes, including their comments
 */
export function writeReports(folder, tempFolder) {
  const files = ENTRY_POINTS.map(({ types }) => types);
  const configs = ENTRY_POINTS.map(({ report, types }) =>
    ExtractorConfig.prepare({
      packageJsonFullPath: MANIFEST,
      configObject: {
        projectFolder: ROOT,
        mainEntryPointFilePath: types,
        newlineKind: 'lf',
        compiler: { overrideTsconfig: { compilerOptions: COMPILER_OPTIONS, files } },
        apiReport: { enabled: true, reportFileName: report, reportFolder: folder, reportTempFolder: folder },
        dtsRollup: { enabled: true, untrimmedFilePath: join(tempFolder, `${report}.d.ts`) },
      },
    }),
  );
  // One compiler for all subpaths, because loading the types takes most of the time.
  const compilerState = CompilerState.create(configs[0], { additionalEntryPoints: files });
  const messageCallback = (message) => (message.handled = message.logLevel !== 'error');
  return configs.map((config) => {
    const { succeeded } = Extractor.invoke(config, { localBuild: true, compilerState, messageCallback });
    if (!succeeded) throw new ScriptError(`API Extractor failed on ${config.mainEntryPointFilePath}.`);
    // The rollup omits the comments in the entry point's list of exports.
    return readFileSync(config.untrimmedFilePath, 'utf8') + readFileSync(config.mainEntryPointFilePath, 'utf8');
  });
}
