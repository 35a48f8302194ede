// Runs a current gateway in front of a worker of the last release.
import { join } from 'node:path';
import { allowWarnings } from '../../support/allow-warnings.js';
import { type Library, startFailingWorker } from '../../support/gateway/failures.js';
import { getLocalResponses, getResponses } from '../../support/gateway/gateway.js';
import { Project } from '../../support/package/project.js';
import { RELEASE_TARBALL } from '../../support/package/release.js';

// The worker runs in the gateway's process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

let released: Project;
beforeAll(async () => void (released = await Project.fromTarball(RELEASE_TARBALL)));
afterAll(() => released.remove());

describe.each(['TCP', 'gRPC'] as const)('RemoteLockErrorFilter over %s', (transport) => {
  it('gives each lock error of the last release its local response', async () => {
    const library = (await import(join(released.packageFolder, 'dist/lib/index.js'))) as Library;
    const expected = await getLocalResponses();
    await using worker = await startFailingWorker(transport, library);
    expect(await getResponses(worker.ship)).toEqual(expected);
  });
});
