import { readFile } from 'node:fs/promises';
import { Injectable, type OnModuleInit } from '@nestjs/common';
import { PrismaPg } from '@prisma/adapter-pg';
import { POOL_OPTIONS } from '../run.js';
import { PrismaClient } from './node_modules/.generated/library/wasm.js';

// Loads the WebAssembly build of the default engine, because the native build is not in the npm registry.
const wasm = await readFile(new URL('node_modules/.generated/library/query_engine_bg.wasm', import.meta.url));
const getQueryEngineWasmModule = () => WebAssembly.compile(wasm);
const configOverride = (config: { engineWasm: object }) => ({
  ...config,
  engineWasm: { ...config.engineWasm, getQueryEngineWasmModule },
});
const engineOptions = { __internal: { configOverride } };

@Injectable()
export class PrismaService extends PrismaClient implements OnModuleInit {
  isConnected = false;

  constructor() {
    super({ adapter: new PrismaPg(POOL_OPTIONS), ...engineOptions });
  }

  async onModuleInit() {
    await this.$connect();
    this.isConnected = true;
  }
}
