export { compileKey, type CompiledKey } from './key.compiler.js';
export type { DecoratedMethod } from './decorated-method.js';
export { validateKeyFunctionResult } from './key-function.validator.js';
