/** The output of `npm pack` for the last release, 1.10.0. RELEASING.md says when to replace it. */
export const RELEASE_TARBALL = 'test/package/released/nestjs-locked-eec329d.tgz';
