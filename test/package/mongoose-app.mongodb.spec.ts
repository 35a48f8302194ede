import { cp } from 'node:fs/promises';
import { resolve } from 'node:path';
import { pack, type Packed, runNpm } from '../support/package/packed.js';
import { runNode } from '../support/processes/run-node.js';
import { startMongodb } from '../support/servers/mongodb-server.js';
import type { Server } from '../support/servers/start-server.js';

const TSC = [
  ...[resolve('node_modules/typescript/bin/tsc'), 'main.ts'],
  ...['--module', 'nodenext', '--target', 'es2022', '--strict', '--skipLibCheck'],
  ...['--experimentalDecorators', '--emitDecoratorMetadata'],
  ...['--types', 'node', '--typeRoots', resolve('node_modules/@types')],
];

describe('the packed tarball in an application with @nestjs/mongoose and no other driver', () => {
  let packed: Packed;
  let server: Server;
  const run = (...args: string[]) => runNode(args, { cwd: packed.folder });

  beforeAll(async () => {
    server = await startMongodb();
    packed = await pack();
    await cp('test/package/mongoose-app', packed.folder, { recursive: true });
    await runNpm(packed.folder, 'install', packed.tarball, '--no-audit', '--no-fund');
    expect(await run(...TSC)).toEqual({ code: 0, output: '' });
  }, 600_000);

  afterAll(async () => {
    await server.stop();
    await packed.remove();
  });

  it.each(['connection', 'url'])(
    'takes its first lock through a %s, makes fenced updates, and exits',
    async (source) => {
      expect(await run('main.js', server.url, source)).toEqual({ code: 0, output: 'sold 3\n' });
    },
    60_000,
  );
});
