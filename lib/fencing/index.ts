/**
 * The fencing check for any SQL client, and the parser for fencing tokens.
 *
 * @packageDocumentation
 */

export type { SqlEngine, SqlEngineName } from '../sql-common/engine.js';
export type { FenceExecutor } from './executor.js';
export { fenceTableDdl } from './fence.ddl.js';
export type { FenceOptions } from './fence.options.js';
export type { Fence } from './to-fencing-tokens.js';
export type { FencingToken } from './fencing-token.js';
export { guard, type GuardOptions } from './guard.js';
export { parseFencingToken } from './parse-fencing-token.js';
export { resetFence } from './reset-fence.js';
