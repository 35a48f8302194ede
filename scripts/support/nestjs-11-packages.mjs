import { ScriptError } from './script.mjs';

/** The major versions that were released for NestJS 11. */
const MAJORS = {
  '@nestjs/apollo': 13,
  '@nestjs/bullmq': 11,
  '@nestjs/cache-manager': 3,
  '@nestjs/common': 11,
  '@nestjs/config': 4,
  '@nestjs/core': 11,
  '@nestjs/cqrs': 11,
  '@nestjs/event-emitter': 3,
  '@nestjs/graphql': 13,
  '@nestjs/microservices': 11,
  '@nestjs/mongoose': 11,
  '@nestjs/platform-express': 11,
  '@nestjs/platform-fastify': 11,
  '@nestjs/platform-socket.io': 11,
  '@nestjs/platform-ws': 11,
  '@nestjs/schedule': 6,
  '@nestjs/terminus': 11,
  '@nestjs/testing': 11,
  '@nestjs/typeorm': 11,
  '@nestjs/websockets': 11,
};

/** No spec loads the CLI, and one version of `@nestjs/observe` supports both versions of NestJS. */
const UNCHANGED = ['@nestjs/cli', '@nestjs/observe'];

/**
 * Returns the packages to install for NestJS 11.
 *
 * @throws ScriptError if the manifest has a NestJS package that this file does not list
 */
export function listDowngrades({ devDependencies }) {
  const names = Object.keys(devDependencies).filter((name) => name.startsWith('@nestjs/') && !UNCHANGED.includes(name));
  const unknown = names.filter((name) => !(name in MAJORS));
  if (unknown.length > 0) {
    throw new ScriptError(`Add the version of ${unknown.join(', ')} to scripts/support/nestjs-11-packages.mjs.`);
  }
  const downgrades = names.map((name) => ({ name, argument: `${name}@${MAJORS[name]}` }));
  return [...downgrades, { name: 'cron', follows: '@nestjs/schedule' }];
}
