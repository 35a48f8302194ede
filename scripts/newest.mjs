// `npm run test:newest`: installs the newest NestJS packages, drivers and ORMs into a temporary copy of the working
// tree, and runs the specs that depend on their internals. Takes the same arguments as `npm test`.
import { DEPENDENT_SPECS, listUpgrades, UPGRADED_FOLDERS } from './support/newest-packages.mjs';
import { main } from './support/script.mjs';
import { testWithPackages } from './support/test-with-packages.mjs';

await main(() =>
  testWithPackages({
    name: 'newest',
    args: ['--all', ...process.argv.slice(2)],
    folders: UPGRADED_FOLDERS,
    listReplacements: listUpgrades,
    specs: DEPENDENT_SPECS,
    env: { ACCOUNTING_SEEDS: '1', DIFFERENTIAL_SEEDS: '2' },
  }),
);
