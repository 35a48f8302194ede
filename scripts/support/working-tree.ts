import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { DOWNLOADS, getDownloadFolder, isDownloaded } from '../../test/support/servers/downloads.mjs';
import { capture } from './run.ts';
import { ROOT } from './script.ts';

/** Copies the working tree, without ignored files, into a folder. */
export async function copyWorkingTree(folder: string): Promise<void> {
  const files = await capture('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard']);
  for (const file of files.split('\0')) {
    // Git also lists files whose deletion is not staged yet.
    if (file !== '' && existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(folder, file));
  }
}

/** Copies the installed packages into a copy of the working tree, so that npm only has to install those that differ. */
export function copyInstallation(folder: string): void {
  const [from, to] = [join(ROOT, 'node_modules'), join(folder, 'node_modules')];
  for (const name of readdirSync(from).filter((entry) => entry === '.bin' || !entry.startsWith('.'))) {
    cpSync(join(from, name), join(to, name), { recursive: true, verbatimSymlinks: true });
  }
  mkdirSync(join(to, '.cache'));
  for (const name of Object.keys(DOWNLOADS).filter(isDownloaded)) {
    symlinkSync(getDownloadFolder(name), join(to, '.cache', name));
  }
}
