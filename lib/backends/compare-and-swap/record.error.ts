/** A stored text cannot be parsed. `RecordStore` reports it as a `LockBackendError`, and leaves the record unchanged. */
export class UnreadableRecordError extends Error {
  /** @param version the format version that the text declares, if it is one that this release does not know */
  constructor(version?: number) {
    super(
      version === undefined
        ? 'The stored record is corrupt, or was not written by nestjs-locked. It was left unchanged. Stop the processes that use the key, and delete the record.'
        : `The stored record has format version ${String(version)}, which this release cannot read. It was left unchanged. Upgrade nestjs-locked.`,
    );
  }
}
