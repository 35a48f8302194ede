import { build } from '../../../../scripts/support/build.ts';
import { Project } from '../../../support/package/project.js';
import { RELEASE_TARBALL } from '../../../support/package/release.js';
import { WORKER_SCRIPT } from './worker.js';

/** Installs the last release for the tests of the enclosing block, and returns a getter for its project. */
export function useRelease(): () => Project {
  let project: Project;
  beforeAll(async () => {
    await build();
    project = await Project.fromTarball(RELEASE_TARBALL);
    await project.copy(WORKER_SCRIPT);
    await project.copy('test/support/processes/open-backend.mjs');
  }, 300_000);
  afterAll(() => project.remove());
  return () => project;
}
