// Runs the entry point of a demo process, prints the signals that it handles once it is ready, and exits.
import { constants } from 'node:os';

await import(`../../dist/sample-app/demos/${process.argv[2]}.main.js`);
const handled = Object.keys(constants.signals).filter((signal) => process.listenerCount(signal) > 0);
// SIGWINCH is Node's own listener for terminal resizes.
process.stdout.write(handled.filter((signal) => signal !== 'SIGWINCH').join(' '), () => process.exit(0));
