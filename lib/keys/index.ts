export { compileKey, type CompiledKey } from './key.compiler.js';
export type { DecoratedMethod } from './key.site.js';
export { validateKeyFunctionResult } from './made.key.js';
