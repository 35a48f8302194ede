/*
 * The `id` of a holder is the ID of its grant, such as `5f0c2b1e-7`. Readers can join a grant after it has been listed, so
 * the `id` of a read lock also has the number of the newest reader that was listed: `5f0c2b1e-7.12`.
 */

const HOLDER_ID = /^[\da-f]{8}-\d{1,16}(\.\d{1,16})?$/;

export function isHolderId(value: unknown): boolean {
  return typeof value === 'string' && HOLDER_ID.test(value);
}

export function formatHolderId(grantId: string, lastReader: number | undefined): string {
  return lastReader === undefined ? grantId : `${grantId}.${String(lastReader)}`;
}

export function parseHolderId(id: string): { grantId: string; lastReader: number | undefined } {
  const [grantId = '', lastReader] = id.split('.');
  return { grantId, lastReader: lastReader === undefined ? undefined : Number(lastReader) };
}

/** Whether both IDs name one grant, even if its readers have changed in between. */
export function isSameGrant(id: string, otherId: string): boolean {
  return parseHolderId(id).grantId === parseHolderId(otherId).grantId;
}
