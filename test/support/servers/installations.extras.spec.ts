import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { findZookeeperClassPath } from './installations.mjs';

describe('findZookeeperClassPath', () => {
  let folder: string;

  async function create(path: string): Promise<string> {
    const file = join(folder, path);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, '', { mode: 0o755 });
    return file;
  }

  beforeEach(async () => {
    folder = await realpath(await mkdtemp(join(tmpdir(), 'nestjs-locked-installations-')));
  });
  afterEach(() => rm(folder, { recursive: true }));

  it.each([
    ["Apache's tarball", 'zkServer.sh', 'lib'],
    ['Homebrew', 'zkServer', 'libexec/lib'],
  ])('follows a link on the PATH to the jars of %s, and omits the logging backend', async (_, script, jars) => {
    await symlink(await create(`zookeeper/bin/${script}`), join(folder, script));
    const api = await create(`zookeeper/${jars}/slf4j-api-1.7.30.jar`);
    const server = await create(`zookeeper/${jars}/zookeeper-3.9.3.jar`);
    await create(`zookeeper/${jars}/logback-classic-1.2.13.jar`);
    expect(findZookeeperClassPath({ PATH: folder })).toBe(`${api}:${server}`);
  });

  it("ignores a script without ZooKeeper's jar", async () => {
    await create('bin/zkServer.sh');
    await create('lib/other.jar');
    expect(findZookeeperClassPath({ PATH: join(folder, 'bin') })).toBe(findZookeeperClassPath({}));
  });
});
