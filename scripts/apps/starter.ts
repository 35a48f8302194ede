import { mkdirSync } from 'node:fs';
import { npm } from '../support/run.ts';
import type { Recipe } from './applications.ts';

/** Runs `nest new` in a folder, without installing the project's packages. */
export async function createStarter(folder: string, { cli, flags = [] }: Recipe): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const starter = ['new', 'app', '--directory=.', '--skip-git', '--skip-install', '--package-manager=npm', ...flags];
  await npm(['exec', '--yes', `--package=@nestjs/cli@${cli}`, '--', 'nest', ...starter], folder);
}
