// Installs a folder of database clients in tools/. When a spec runs this script, its test run has already done that.
import { assertDeclared } from '../test/support/servers/assert-declared.mjs';
import { areToolsInstalled, installTools } from './support/install-tools.mjs';
import { main } from './support/script.mjs';

await main(async () => {
  const [name] = process.argv.slice(2);
  assertDeclared([`tools/${name}`]);
  if (!areToolsInstalled(name)) await installTools(name);
});
