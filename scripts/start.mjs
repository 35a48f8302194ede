// `npm start`: installs, builds and runs a demo of the sample application.
import './support/node-version.mjs';
import { install } from './support/install.mjs';
import { main, ScriptError } from './support/script.mjs';

/** The options of all demos. */
const FLAGS = [
  ...['buyers', 'stock', 'workers', 'kill', 'pause', 'once', 'ticks', 'transfers', 'requests'],
  ...['lock', 'database', 'json'],
];

/** `npm start --json` gives `--json` to npm, which keeps it and tells us only through the environment. */
function refuseSwallowedFlags() {
  const swallowed = FLAGS.filter((flag) => process.env[`npm_config_${flag}`] !== undefined).map((flag) => `--${flag}`);
  if (swallowed.length === 0) return;
  const show = process.argv.slice(2, 3).filter((word) => /^[a-z]+$/.test(word));
  const example = ['npm start --', ...show, ...swallowed].join(' ');
  throw new ScriptError(`npm kept ${swallowed.join(' ')} for itself. Put -- before these options: ${example}`, 2);
}

await main(async () => {
  refuseSwallowedFlags();
  install();
  // These modules import packages that may only just have been installed.
  const { build } = await import('./support/build.mjs');
  const { run } = await import('./support/run.mjs');
  await build();
  return await run(process.execPath, ['dist/sample-app/main.js', ...process.argv.slice(2)]);
});
