// Import this module first, so that an unsupported Node version gets a clear message before other code runs.
const MIN_MAJOR = 26;

/** Returns an error message if the Node version is too old, or `undefined`. */
export function checkNodeVersion(version) {
  if (Number.parseInt(version) >= MIN_MAJOR) return undefined;
  return `nestjs-locked needs Node ${MIN_MAJOR} or newer; this is Node ${version}.`;
}

const message = checkNodeVersion(process.versions.node);
if (message !== undefined) {
  console.error(message);
  process.exit(2);
}
