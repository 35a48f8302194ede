/**
 * No ZooKeeper reply is this long. A larger length means that the peer is not ZooKeeper, or that the stream is corrupt.
 */
const MAX_FRAME_BYTES = 2 ** 26;

/** Reassembles TCP chunks into frames. Each frame starts with a four-byte length prefix. */
export class FrameDecoder {
  #chunks: Buffer[] = [];
  #bufferedBytes = 0;

  /**
   * @returns the frames that this chunk completes, including their length prefixes
   * @throws Error if a length prefix is invalid
   */
  *add(chunk: Buffer): Generator<Buffer> {
    this.#chunks.push(chunk);
    this.#bufferedBytes += chunk.length;

    for (let length = this.#nextFrameLength(); this.#bufferedBytes >= length; length = this.#nextFrameLength()) {
      const buffered = this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks);
      this.#chunks = buffered.length > length ? [buffered.subarray(length)] : [];
      this.#bufferedBytes -= length;
      yield buffered.subarray(0, length);
    }
  }

  /**
   * Returns the length of the next frame with its prefix. While the prefix is incomplete, returns more than is
   * buffered.
   */
  #nextFrameLength(): number {
    if (this.#bufferedBytes < 4) return 4 + 1;
    if ((this.#chunks[0] as Buffer).length < 4) this.#chunks = [Buffer.concat(this.#chunks)];
    const length = (this.#chunks[0] as Buffer).readInt32BE(0);

    if (length < 0 || length > MAX_FRAME_BYTES) {
      throw new Error(
        'The server sent an invalid ZooKeeper frame. Check that the host and port belong to a ZooKeeper server.',
      );
    }

    return 4 + length;
  }
}
