/** The output of `npm pack` for the last release, 4.0.0. RELEASING.md says when to replace it. */
export const RELEASE_TARBALL = 'test/package/released/nestjs-locked-853da92.tgz';
