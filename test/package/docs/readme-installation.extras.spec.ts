// Runs the installation commands of README.md as they are written, in a fresh copy of the repository and a new project.
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { innerEnvironment } from '../../../scripts/support/install.ts';
import { capture } from '../../../scripts/support/run.ts';

const NESTJS_PACKAGES = ['@nestjs/common', '@nestjs/core', 'reflect-metadata', 'rxjs'];
const PROGRAM = `
  import { Locked, LockModule } from 'nestjs-locked';
  import { redis } from 'nestjs-locked/redis';
  import { Redis } from 'ioredis';
  console.log([Locked, LockModule, redis, Redis].map((value) => typeof value).join());`;

let folder: string;

const runShell = (commands: string, cwd: string): Promise<string> =>
  capture('sh', ['-ec', commands], { cwd, env: innerEnvironment(), extendEnv: false, preferLocal: false });

async function copyTrackedFiles(target: string): Promise<void> {
  const files = await capture('git', ['ls-files']);
  for (const file of files.split('\n')) await cp(file, join(target, file));
}

async function createNestProject(target: string): Promise<void> {
  const { devDependencies } = JSON.parse(await readFile('package.json', 'utf8')) as {
    devDependencies: Record<string, string>;
  };
  const dependencies = Object.fromEntries(NESTJS_PACKAGES.map((name) => [name, devDependencies[name]]));
  await mkdir(target);
  await writeFile(join(target, 'package.json'), JSON.stringify({ type: 'module', dependencies }));
  await writeFile(join(target, 'main.js'), PROGRAM);
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-readme-'));
});
afterAll(() => rm(folder, { recursive: true, force: true }), 120_000);

it('installs a built package into a project next to a fresh clone, without a warning', async () => {
  const readme = await readFile('README.md', 'utf8');
  const [packCommand] = /^npm .*npm pack.*$/m.exec(readme)!;
  const [inProject] = /^# In your project[^`]*/m.exec(readme)!;
  const [clone, project] = [join(folder, 'nestjs-locked'), join(folder, 'shop')];
  await copyTrackedFiles(clone);
  await createNestProject(project);

  await runShell(packCommand, clone);
  const output = await runShell(`exec 2>&1\n${inProject}`, project);

  expect(output).not.toContain('npm warn');
  expect(await runShell('node main.js', project)).toBe('function,function,function,function');
}, 900_000);
