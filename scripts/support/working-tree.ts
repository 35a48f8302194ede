import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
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
