// Runs a current gateway in front of a worker of each release.
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { allowWarnings } from '../../support/allow-warnings.js';
import { type Library, startFailingWorker } from '../../support/gateway/failures.js';
import { getLocalResponses, getResponses, startGateway } from '../../support/gateway/gateway.js';
import { getTarballPath, listReleasesFrom, type Release, RELEASES } from '../../support/package/releases.js';
import { IS_FULL_RUN } from '../../support/rounds.js';

// The workers run in the gateway's process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

/** A quick run has only the releases that changed the replies. */
const TESTED: readonly Release[] = IS_FULL_RUN ? RELEASES : ['ad8d57a', '3d77914', '8c7f4f6', '2228004'];
const WITH_GRPC_CODES = TESTED.filter((release) => release !== 'ad8d57a');
const WITH_COMPLETED = listReleasesFrom('2228004');

let folder: string;

beforeAll(async () => {
  await mkdir('.tmp', { recursive: true });
  folder = await mkdtemp(resolve('.tmp/releases-'));
  for (const release of TESTED) {
    await mkdir(join(folder, release));
    await promisify(execFile)('tar', ['-xzf', getTarballPath(release), '-C', join(folder, release)]);
  }
});
afterAll(() => rm(folder, { recursive: true }));

async function importRelease(release: Release): Promise<Library> {
  return (await import(join(folder, release, 'package/dist/lib/index.js'))) as Library;
}

describe.each([
  ['TCP', [...TESTED]],
  ['gRPC', WITH_GRPC_CODES],
] as const)('RemoteLockErrorFilter over %s', (transport, releases) => {
  it.each(releases)('gives each lock error of release %s its local response', async (release) => {
    const expected = await getLocalResponses();
    if (!WITH_COMPLETED.includes(release)) {
      for (const { body } of expected) delete body['completed'];
    }
    await using worker = await startFailingWorker(transport, await importRelease(release));
    expect(await getResponses(worker.ship)).toEqual(expected);
  });
});

it('answers a gRPC error of the first release with 500, because it has no code', async () => {
  await using worker = await startFailingWorker('gRPC', await importRelease('ad8d57a'));
  await using gateway = await startGateway(worker.ship);
  await expect(worker.ship({ failure: 'busy' })).rejects.toMatchObject({
    details: expect.not.stringContaining('LOCK_'),
  });
  expect(await gateway.get('busy')).toMatchObject({ status: 500 });
});
