import { Session } from 'node:inspector/promises';
import type { Metrics } from '../support/benchmark.js';
import { COST_METRICS } from './names.js';

/** Imports the packages one after another. This process must not have loaded any of them. */
export async function measureImports(packages: readonly string[]): Promise<Metrics> {
  const startedAt = performance.now();
  for (const name of packages) await import(name);
  const ms = performance.now() - startedAt;
  return { [COST_METRICS.importTime]: ms, [COST_METRICS.modules]: await countLoadedFiles() };
}

/** When the debugger starts, it reports every loaded script, whether that is an ES module or CommonJS. */
async function countLoadedFiles(): Promise<number> {
  const urls = new Set<string>();
  const session = new Session();
  session.connect();
  session.on('Debugger.scriptParsed', ({ params }) => urls.add(params.url));
  await session.post('Debugger.enable');
  session.disconnect();
  return [...urls].filter((url) => url.startsWith('file:')).length;
}
