import { readManifest } from '../../../scripts/support/manifest.ts';
import { listDowngrades } from '../../../scripts/support/nestjs-packages.ts';
import { VERSIONS } from '../../versions.mjs';

const { packages } = VERSIONS['nestjs-11'];

describe('the packages of test:nestjs-11', () => {
  it('have a version for every NestJS package of the repository', () => {
    const manifest = readManifest('.');
    expect(listDowngrades(manifest, packages)).toContainEqual({ name: '@nestjs/core', argument: '@nestjs/core@11' });
  });

  it('include the other packages that an older NestJS needs', () => {
    const manifest = readManifest('.');
    const downgrades = listDowngrades(manifest, VERSIONS['nestjs-10'].packages);
    expect(downgrades).toContainEqual({ name: 'nats', argument: 'nats@2' });
  });

  it('refuse a NestJS package whose version for NestJS 11 is unknown', () => {
    expect(() => listDowngrades({ devDependencies: { '@nestjs/swagger': '^12.0.0' } }, packages)).toThrow(
      '@nestjs/swagger',
    );
  });
});
