/** A larger length prefix means that the data is not a ZooKeeper message. */
const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;

/**
 * Reassembles the ZooKeeper messages of one direction of a connection, so that toxics and filters see only whole
 * messages. A busy ZooKeeper server writes the length of a reply first, and the rest slightly later.
 */
export class MessageAssembler {
  #rest = Buffer.alloc(0);

  /** Adds a chunk, and returns the messages that are now complete. The result may be empty. */
  push(chunk: Buffer): Buffer {
    const data = Buffer.concat([this.#rest, chunk]);
    let end = 0;
    while (end + 4 <= data.length) {
      const length = data.readInt32BE(end);
      const isMessage = length >= 0 && length <= MAX_MESSAGE_BYTES;
      if (isMessage && end + 4 + length > data.length) break;
      end = isMessage ? end + 4 + length : data.length;
    }
    this.#rest = data.subarray(end);
    return data.subarray(0, end);
  }

  /** Returns and clears the buffered part of an incomplete message. */
  end(): Buffer {
    const rest = this.#rest;
    this.#rest = Buffer.alloc(0);
    return rest;
  }
}
