// Opens Prisma 6 on PostgreSQL for the specs, which cannot resolve the packages of this folder themselves.
import { readFile } from 'node:fs/promises';
import { PrismaPg } from '@prisma/adapter-pg';

const WASM = new URL('node_modules/.generated/library/query_engine_bg.wasm', import.meta.url);

/** This build never clears the timer of a transaction's `timeout`, which would keep Jest running. */
function unrefLongTimers(runtime) {
  const name = Object.keys(runtime).find((key) => key.startsWith('__wbg_setTimeout'));
  return { ...runtime, [name]: (fire, ms) => (ms > 10_000 ? setTimeout(fire, ms).unref() : setTimeout(fire, ms)) };
}

/** The default engine, in its WebAssembly build. The native build is not in the npm registry. */
export async function openPrisma(url, poolSize, extend = (PrismaClient) => PrismaClient) {
  const { default: generated } = await import('./node_modules/.generated/library/wasm.js');
  // The generated loader needs a bundler.
  const getQueryEngineWasmModule = async () => new WebAssembly.Module(await readFile(WASM));
  const configOverride = (config) => ({
    ...config,
    engineWasm: {
      ...config.engineWasm,
      getQueryEngineWasmModule,
      getRuntime: async () => unrefLongTimers(await config.engineWasm.getRuntime()),
    },
  });
  const adapter = new PrismaPg({ connectionString: url, max: poolSize });
  return new (extend(generated.PrismaClient))({ adapter, __internal: { configOverride } });
}

/** `engineType = "client"`. */
export async function openPrismaWithoutEngine(url, poolSize) {
  const { default: generated } = await import('./node_modules/.generated/client/index.js');
  return new generated.PrismaClient({ adapter: new PrismaPg({ connectionString: url, max: poolSize }) });
}
