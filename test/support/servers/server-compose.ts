import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import type { ServerDefinition } from './server-definition.js';
import type { Server } from './start-server.js';

const execute = promisify(execFile);

/**
 * Starts a service from docker-compose.yml, with a unique project name and a free port. Returns undefined without
 * Docker.
 */
export async function startService(
  docker: string,
  name: string,
  definition: ServerDefinition,
): Promise<Server | undefined> {
  const env = { ...process.env, [`${name.toUpperCase()}_PORT`]: '0' };
  const project = `nestjs-locked-${randomUUID()}`;
  const compose = (...args: string[]) => execute(docker, ['compose', '--project-name', project, ...args], { env });
  try {
    await execute(docker, ['info'], { env });
    await compose('version');
  } catch {
    return undefined;
  }
  const stop = async (): Promise<void> => {
    await compose('down', '--volumes', '--timeout', '0');
  };
  try {
    await compose('up', '--detach', '--wait', name);
    const { stdout } = await compose('port', name, String(definition.containerPort));
    return { url: definition.url(Number(stdout.trim().split(':').at(-1))), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
