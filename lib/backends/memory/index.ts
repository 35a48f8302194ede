/**
 * The backend for locks within one process.
 *
 * @packageDocumentation
 */

export { memory, type MemoryOptions } from './memory.backend.js';
