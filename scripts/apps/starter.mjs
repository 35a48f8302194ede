import { mkdirSync } from 'node:fs';
import { npm } from '../support/run.mjs';

/**
 * Runs `nest new` in a folder, without installing the project's packages.
 *
 * @param {import('./applications.mjs').Recipe} recipe
 */
export async function createStarter(folder, { cli, flags = [] }) {
  mkdirSync(folder, { recursive: true });
  const starter = ['new', 'app', '--directory=.', '--skip-git', '--skip-install', '--package-manager=npm', ...flags];
  await npm(['exec', '--yes', `--package=@nestjs/cli@${cli}`, '--', 'nest', ...starter], folder);
}
