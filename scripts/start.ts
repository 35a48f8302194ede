// `npm start`: installs, builds and runs a demo of the sample application.
import { runBuilt } from './support/run-built.ts';
import { main, ScriptError } from './support/script.ts';

/** The options of all demos. */
const FLAGS = [
  ...['buyers', 'stock', 'workers', 'kill', 'pause', 'once', 'ticks', 'transfers', 'requests'],
  ...['lock', 'database', 'json', 'dashboard'],
];

/** In `npm start --json`, npm consumes `--json` itself, and only exposes it as an environment variable. */
function rejectSwallowedFlags(): void {
  const swallowed = FLAGS.filter((flag) => process.env[`npm_config_${flag}`] !== undefined).map((flag) => `--${flag}`);
  if (swallowed.length === 0) return;
  const demo = process.argv.slice(2, 3).filter((arg) => /^[a-z]+$/.test(arg));
  const example = ['npm start --', ...demo, ...swallowed].join(' ');
  throw new ScriptError(
    `npm did not pass ${swallowed.join(' ')} to the demo. Put -- before the options: ${example}`,
    2,
  );
}

await main(async () => {
  rejectSwallowedFlags();
  return await runBuilt('dist/sample-app/demos/main.js', process.argv.slice(2));
});
