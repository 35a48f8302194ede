/** Returns the result of the callback, or `undefined` if it throws. */
export function ignoreErrors<T>(callback: () => T): T | undefined {
  try {
    return callback();
  } catch {
    return undefined;
  }
}
