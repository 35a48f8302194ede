import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import { execa } from 'execa';
import { readManifest } from '../../../scripts/support/manifest.ts';
import { replacePackages } from '../../../scripts/support/test-with-packages.ts';
import { runNpm } from '../../support/package/packed.js';
import { PUBLISHED_BEFORE } from '../../versions.mjs';

const DIRECT = '@fixture/direct';
const INDIRECT = '@fixture/indirect';

/** When each version of both packages was published. */
const TIMES = {
  '1.0.0': new Date(Date.parse(PUBLISHED_BEFORE) - 1_000),
  '1.1.0': new Date(Date.parse(PUBLISHED_BEFORE) + 1_000),
};

/** The replies of the registry, by their paths. */
const replies = new Map<string, string | Buffer>();
const registry = createServer((request, response) => {
  const reply = replies.get(decodeURIComponent(request.url ?? ''));
  response.writeHead(reply === undefined ? 404 : 200).end(reply);
});

let root: string;
let url: string;
let folder: string;

async function publish(name: string, dependencies: Record<string, string>): Promise<void> {
  const versions: Record<string, unknown> = {};

  for (const version of Object.keys(TIMES)) {
    const manifest = { name, version, dependencies };
    await writeFile(join(root, 'package/package.json'), JSON.stringify(manifest));
    await execa('tar', ['-czf', 'package.tgz', 'package'], { cwd: root });
    const tarball = await readFile(join(root, 'package.tgz'));

    const path = `/${name}/${version}.tgz`;
    const integrity = `sha512-${createHash('sha512').update(tarball).digest('base64')}`;
    replies.set(path, tarball);
    versions[version] = { ...manifest, dist: { tarball: url + path, integrity } };
  }

  replies.set(`/${name}`, JSON.stringify({ name, versions, time: TIMES, 'dist-tags': { latest: '1.1.0' } }));
}

const readInstalledVersions = () =>
  [DIRECT, INDIRECT].map((name) => readManifest(join(folder, 'node_modules', name)).version);

beforeAll(async () => {
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;

  root = await mkdtemp(join(tmpdir(), 'nestjs-locked-registry-'));
  await mkdir(join(root, 'package'));
  await publish(DIRECT, { [INDIRECT]: '^1.0.0' });
  await publish(INDIRECT, {});
});

beforeEach(async () => {
  folder = await mkdtemp(join(root, 'application-'));
  const settings = [`@fixture:registry=${url}`, `cache=${join(root, 'cache')}`, 'audit=false', 'update-notifier=false'];
  await writeFile(join(folder, '.npmrc'), settings.join('\n'));
  await writeFile(join(folder, 'package.json'), '{}');
  await writeFile(join(folder, 'package-lock.json'), JSON.stringify({ lockfileVersion: 3, packages: {} }));
});

afterEach(() => void jest.restoreAllMocks());

afterAll(async () => {
  await once(registry.close(), 'close');
  await rm(root, { recursive: true });
});

describe.each([
  { title: 'is ignored', unpinned: '', version: '1.0.0' },
  { title: 'is installed with LOCKED_UNPINNED', unpinned: '1', version: '1.1.0' },
])('a release after PUBLISHED_BEFORE, of a package or of its dependency, $title', ({ unpinned, version }) => {
  beforeEach(() => void jest.replaceProperty(process, 'env', { ...process.env, LOCKED_UNPINNED: unpinned }));

  it('in the copy for another version', async () => {
    const log = jest.spyOn(console, 'log').mockImplementation(() => undefined);

    await replacePackages(folder, [{ name: DIRECT, argument: `${DIRECT}@1` }]);

    expect(readInstalledVersions()).toEqual([version, version]);
    expect(log).toHaveBeenCalledWith(`  ${DIRECT} none → ${version}`);
  });

  it('in the application of a spec', async () => {
    await runNpm(folder, 'install', `${DIRECT}@1`);

    expect(readInstalledVersions()).toEqual([version, version]);
  });
});
