import { readCodeBlocks, readSection } from '../manual.js';

const PAGE = 'docs/operations/maintenance.md';
const HEADING = 'Move the locks';

/** How the error for a token of another kind of backend names the step for all keys. */
export const POINTER_TO_MOVE = `If you moved all keys, reset all fences at once, as in "${HEADING}" in nestjs-locked/${PAGE}.`;

/**
 * Returns the manual's statements for SQL and for MongoDB, which move all fences from Redis to PostgreSQL.
 * @throws Error if the page lacks the heading that the error names
 */
export async function readResetOfAllFences(): Promise<string[]> {
  await readSection(PAGE, HEADING);
  return await readCodeBlocks(PAGE, 'To an empty server or another type of backend');
}
