// `npm run start:shop`: installs, builds and starts the sample application.
import { runBuilt } from './support/run-built.ts';
import { main, ScriptError } from './support/script.ts';

await main(async () => {
  if (process.argv.length > 2)
    throw new ScriptError('The shop takes no arguments. Set the variables in sample-app/README.md instead.', 2);
  return await runBuilt('dist/sample-app/src/main.js');
});
