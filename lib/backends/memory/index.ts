/**
 * The backend for locks within one process.
 *
 * @packageDocumentation
 */

export { memory, MemoryBackend, type MemoryOptions } from './memory.backend.js';
