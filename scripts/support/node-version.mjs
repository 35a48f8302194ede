// Import this module first, so that an unsupported Node version gets a clear message before other code runs.
const MIN_VERSION = [20, 19];

/** Returns an error message if the Node version is too old, or `undefined`. */
export function checkNodeVersion(version) {
  const [major, minor] = version.split('.').map(Number);
  const isSupported = major > MIN_VERSION[0] || (major === MIN_VERSION[0] && minor >= MIN_VERSION[1]);
  return isSupported
    ? undefined
    : `nestjs-locked needs Node ${MIN_VERSION.join('.')} or newer; this is Node ${version}.`;
}

const message = checkNodeVersion(process.versions.node);
if (message !== undefined) {
  console.error(message);
  process.exit(2);
}
