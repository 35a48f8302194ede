// `npm run test:nestjs-11`: installs NestJS 11 into a temporary copy of the working tree, and runs the NestJS specs.
// Takes the same arguments as `npm test`.
import { listDowngrades } from './support/nestjs-11-packages.mjs';
import { main } from './support/script.mjs';
import { testWithPackages } from './support/test-with-packages.mjs';

await main(() =>
  testWithPackages({
    name: 'nestjs-11',
    args: process.argv.slice(2),
    folders: ['.'],
    listReplacements: (_folder, manifest) => listDowngrades(manifest),
    specs: ['test/(unit|integration)/nest/'],
  }),
);
