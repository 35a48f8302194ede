import { runNode } from '../../../support/processes/run-node.js';

export const TABLES = { entries: 'CREATE TABLE entries (entry varchar(20) PRIMARY KEY)' };

/**
 * Counts the stored writes of 30 calls that return and 30 that throw, of a failed call's inner transaction and `detached()`,
 * and the independent writes of 10 failed calls.
 */
export async function countStoredWrites(client: string, url: string): Promise<unknown> {
  const { code, output } = await runNode([
    '--no-warnings',
    'test/integration/fencing/clients/unchanged-body.child.mjs',
    client,
    url,
  ]);
  if (code !== 0) throw new Error(output);
  return JSON.parse(output);
}
