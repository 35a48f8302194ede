export { compileKey } from './key.compiler.js';
export type { DecoratedMethod } from './decorated-method.js';
export { validateKeyFunctionResult } from './key-function.validator.js';
export { findMisspelledArgument } from './spelling.check.js';
