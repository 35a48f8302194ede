import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildForTests } from '../../../scripts/support/build.mjs';
import { needsBuild } from './needs-build.mjs';
import { selectedSpecs } from './sequencer.mjs';

/**
 * Jest needs the first flag to load ES modules. The last one makes garbage collection less frequent. They are not in NODE_OPTIONS,
 * because that would slow down the start of every process that a spec spawns.
 */
const NODE_FLAGS = ['--experimental-vm-modules', '--disable-warning=ExperimentalWarning', '--max-semi-space-size=64'];

export default async function globalSetup(config) {
  enableEsModules(config);
  sharePreparedData();
  if (process.env.LOCKED_SKIP_BUILD) return;
  // With another sequencer, the selection is unknown.
  if (!selectedSpecs || needsBuild(selectedSpecs)) await buildForTests();
}

function enableEsModules({ runInBand, detectOpenHandles }) {
  if (process.execArgv.includes(NODE_FLAGS[0])) return;
  // Workers inherit these flags. With `workerIdleMemoryLimit`, Jest uses a worker even for a single file.
  process.execArgv.push(...NODE_FLAGS);
  if (!runInBand && !detectOpenHandles) return;
  // The specs would run in this process, which was started without the flags.
  const { status } = spawnSync(process.execPath, [...process.execArgv, ...process.argv.slice(1)], { stdio: 'inherit' });
  process.exit(status ?? 1);
}

/** Creates the folder for prepared-data.ts. A nested Jest run uses the folder of the outer run. */
function sharePreparedData() {
  if (process.env.LOCKED_PREPARED_DATA) return;
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-prepared-'));
  process.env.LOCKED_PREPARED_DATA = folder;
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
}
