import { build } from '../../../../scripts/support/build.mjs';
import { Project } from '../../../support/package/project.js';
import { getTarballPath, type Release } from '../../../support/package/releases.js';
import { WORKER_SCRIPT } from './worker.js';

/** Returns the project in which the release is installed. */
export interface InstalledRelease {
  (): Project;
  readonly release: Release;
}

/** Installs a release for the tests of the enclosing block. */
export function useRelease(release: Release): InstalledRelease {
  let project: Project;
  beforeAll(async () => {
    await build();
    project = await Project.fromTarball(getTarballPath(release));
    await project.copy(WORKER_SCRIPT);
    await project.copy('test/support/processes/open-backend.mjs');
  }, 300_000);
  afterAll(() => project.remove());
  return Object.assign(() => project, { release });
}
