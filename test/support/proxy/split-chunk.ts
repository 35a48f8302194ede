/** Splits a chunk. `size` is called for the length of each piece, and the minimum is one byte. */
export function splitChunk(chunk: Buffer, size: () => number): Buffer[] {
  const result: Buffer[] = [];
  for (let offset = 0; offset < chunk.length;) {
    const end = offset + Math.max(1, Math.round(size()));
    result.push(chunk.subarray(offset, end));
    offset = end;
  }
  return result;
}
