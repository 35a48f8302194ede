// @ts-check
// Runs before any other script, so that an older Node gets a clear message. It is JavaScript, because such a version may
// not run TypeScript.
const MIN_MAJOR = 26;

/**
 * Returns an error message if the Node version is too old, or `undefined`.
 *
 * @param {string} version
 */
export function checkNodeVersion(version) {
  if (Number.parseInt(version) >= MIN_MAJOR) return undefined;
  return `nestjs-locked needs Node ${MIN_MAJOR} or newer; this is Node ${version}.`;
}

const message = checkNodeVersion(process.versions.node);
if (message !== undefined) {
  console.error(message);
  process.exit(2);
}
