import { readFileSync } from 'node:fs';

/** Whether the package that is installed in `folder` has this version or a later one. */
export function isInstalledAtLeast(name: string, minimum: string, folder = '.'): boolean {
  const manifest = readFileSync(`${folder}/node_modules/${name}/package.json`, 'utf8');
  const { version } = JSON.parse(manifest) as { version: string };
  return version.localeCompare(minimum, 'en', { numeric: true }) >= 0;
}
