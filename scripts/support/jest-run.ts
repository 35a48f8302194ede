import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { run } from './run.ts';
import { ROOT } from './script.ts';
import { seconds } from './stage.ts';

/** Runs Jest in the foreground, and returns what `evaluateRun()` needs. */
export async function runJest(args, env) {
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-jest-'));
  const [resultFile, retryLog] = [join(folder, 'results.json'), join(folder, 'retries.log')];
  try {
    const options = { env: { ...env, LOCKED_RETRY_LOG: retryLog }, stdio: ['ignore', 'inherit', 1] };
    const code = await run('jest', [...args, '--json', `--outputFile=${resultFile}`], options);
    const retries = existsSync(retryLog) ? readFileSync(retryLog, 'utf8').trimEnd().split('\n') : [];
    const results = existsSync(resultFile) ? JSON.parse(readFileSync(resultFile, 'utf8')) : undefined;
    if (results) printSlowest(results);
    return { code, retries, results };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function printSlowest({ testResults }) {
  const files = testResults.map(({ name, startTime, endTime }) => ({ name, ms: endTime - startTime }));
  console.log('Slowest spec files:');
  for (const { name, ms } of files.sort((a, b) => b.ms - a.ms).slice(0, 10)) {
    console.log(`${seconds(ms).padStart(10)}  ${relative(ROOT, name)}`);
  }
}
