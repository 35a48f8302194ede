// `npm run test:newest`: installs the newest NestJS packages, drivers and ORMs into a temporary copy of the working
// tree, and runs the specs that depend on their internals. Takes the same arguments as `npm test`.
import { DEPENDENT_SPECS, listUpgrades, UPGRADED_FOLDERS } from './support/newest-packages.ts';
import { main } from './support/script.ts';
import { readTestOptions } from './support/test-options.ts';
import { testWithPackages } from './support/test-with-packages.ts';

await main(async () => {
  const args = process.argv.slice(2);
  const { selectsSpecs } = readTestOptions(args);
  // The specs inherit this, so the applications that they install get the newest packages too.
  process.env.LOCKED_UNPINNED = '1';
  return await testWithPackages({
    name: 'newest',
    args: ['--all', ...(selectsSpecs ? [] : DEPENDENT_SPECS), ...args],
    folders: UPGRADED_FOLDERS,
    listReplacements: listUpgrades,
    env: { ACCOUNTING_SEEDS: '1', DIFFERENTIAL_SEEDS: '2' },
  });
});
