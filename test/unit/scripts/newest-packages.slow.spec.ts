import { readFileSync } from 'node:fs';
import { readManifest } from '../../../scripts/support/manifest.ts';
import { listUpgrades, UPGRADED_FOLDERS } from '../../../scripts/support/newest-packages.ts';

const listArguments = (folder: string) =>
  listUpgrades(folder, readManifest(folder)).flatMap(({ argument }) => argument ?? []);

describe('the packages of test:newest', () => {
  it('include the latest version of every database client in the manual', () => {
    const page = readFileSync('docs/reference/compatibility.md', 'utf8');
    const section = /^## Database clients\n(.*?)^## /ms.exec(page)?.[1] ?? '';
    const clients = [...section.matchAll(/^\| `(.+?)`/gm)].map(([, name]) => `${name}@latest`);
    expect(clients).toContain('typeorm@latest');
    expect(UPGRADED_FOLDERS.flatMap(listArguments)).toEqual(expect.arrayContaining(clients));
  });

  it.each(['@nestjs/core@latest', '@mikro-orm/core@latest', 'ioredis@latest'])('include %s', (argument) =>
    expect(listArguments('.')).toContain(argument),
  );

  it('exclude the compilers and Jest', () => {
    expect(listArguments('.').filter((name) => /^(typescript|jest|@nestjs\/cli)@/.test(name))).toEqual([]);
  });
});
