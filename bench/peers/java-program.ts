import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { locate } from '../../test/support/servers/programs.js';

const SOURCES = 'bench/peers';

export interface JavaLibrary {
  /** Names the library's files: `<name>Workers.java`, and its POM in `tools/bench`. */
  readonly name: 'Curator' | 'Redisson';
  /** The JAR file whose version is the library's version. */
  readonly jar: RegExp;
}

export interface JavaProgram {
  /** The arguments of `java`. */
  readonly args: readonly string[];
  /** Texts that contain the versions of the library and of Java, by name. */
  readonly versions: Readonly<Record<string, string | undefined>>;
}

/** Downloads the library with Maven and compiles its program, unless the cache already has both. */
export async function prepareJavaProgram({ name, jar }: JavaLibrary): Promise<JavaProgram> {
  const pom = resolve(`tools/bench/${name.toLowerCase()}.pom.xml`);
  const sources = ['Workers.java', `${name}Workers.java`].map((file) => join(SOURCES, file));
  const javaVersion = await run('javac', ['--version']);
  const hash = createHash('sha256').update(javaVersion);
  for (const file of [pom, ...sources]) hash.update(readFileSync(file));
  const folder = resolve('node_modules/.cache/bench', `${name}-${hash.digest('hex').slice(0, 12)}`);
  const classPath = [folder, join(folder, '*')].join(delimiter);
  const stamp = join(folder, 'complete');
  if (!existsSync(stamp)) {
    process.stderr.write(`  Downloading ${name} with Maven …\n`);
    await run('mvn', ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${folder}`]);
    await run('javac', ['--release', '25', '-proc:none', '-cp', classPath, '-d', folder, ...sources]);
    writeFileSync(stamp, '');
  }
  // Curator's dependencies include a second logging library, which would print its debug messages to stdout.
  const logging = ['-Dslf4j.provider=org.slf4j.nop.NOPServiceProvider', '-Dslf4j.internal.verbosity=ERROR'];
  // Without this option, Java warns when Netty loads its library for epoll.
  const nativeAccess = '--enable-native-access=ALL-UNNAMED';
  return {
    args: [...logging, nativeAccess, '-cp', classPath, `${name}Workers`],
    versions: { [name]: readdirSync(folder).find((file) => jar.test(file)), Java: javaVersion },
  };
}

async function run(program: string, args: readonly string[]): Promise<string> {
  const path = locate(program, process.env);
  if (!path) throw new Error(`This benchmark needs JDK 25 and Maven 3.10, but ${program} is not on the PATH.`);
  return (await promisify(execFile)(path, args)).stdout;
}
