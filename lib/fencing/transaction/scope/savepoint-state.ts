/** A savepoint around some of a transaction's work. The client that has created it updates the state. */
export interface SavepointState {
  state: 'open' | 'ending' | 'released' | 'rolled back';
}

/** Whether the work inside these savepoints has been rolled back. */
export function isUndone(savepoints: readonly SavepointState[]): boolean {
  return savepoints.some(({ state }) => state === 'rolled back');
}
