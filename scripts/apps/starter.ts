import { mkdirSync } from 'node:fs';
import { npm } from '../support/run.ts';

/**
 * Runs `nest new` in a folder, without installing the project's packages.
 *
 * @param {import('./applications.ts').Recipe} recipe
 */
export async function createStarter(folder, { cli, flags = [] }) {
  mkdirSync(folder, { recursive: true });
  const starter = ['new', 'app', '--directory=.', '--skip-git', '--skip-install', '--package-manager=npm', ...flags];
  await npm(['exec', '--yes', `--package=@nestjs/cli@${cli}`, '--', 'nest', ...starter], folder);
}
