/**
 * Parses the output of `npm pack --json`: an array up to npm 11, and an object keyed by package name since npm 12.
 *
 * @returns {{ filename: string, files: { path: string }[] }}
 */
export const parsePackOutput = (output) => Object.values(JSON.parse(output))[0];
