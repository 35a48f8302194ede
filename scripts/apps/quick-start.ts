/*
 * Follows the quick start in an unchanged project from `nest new`, with the page's own files and commands. It differs
 * from a reader in two ways: a temporary Redis server replaces the container, and free ports replace 3000 and 3001.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ScriptError } from '../support/script.ts';
import type { Recipe } from './applications.ts';
import { withOfflineTerminal } from './offline.ts';
import { addLock, addToMain, addToModule, readSections, replacePassage } from './quick-start-page.ts';
import { findFreePort } from './requests.ts';
import { createStarter } from './starter.ts';
import { Terminal } from './terminal.ts';

/** The steps that check an application, by name, in their order. */
export type Steps = Record<string, () => void | Promise<void>>;

/** By file, the edit that adds the page's code to its source. */
type Additions = Record<string, (source: string, block: string) => string>;

/** What the page tells an existing project to do with the files that a new project replaces. */
const ADDITIONS: Additions = { 'src/app.module.ts': addToModule, 'src/main.ts': addToMain };

export function listQuickStartSteps(folder: string, recipe: Recipe, tarball: string, redisUrl: string): Steps {
  const reader = new Reader(folder, redisUrl);
  const isExisting = recipe.quickStart === 'existing';
  return {
    created: () => createStarter(folder, recipe),
    installed: () => reader.install(tarball),
    'shop written': () => reader.writeShop(isExisting ? ADDITIONS : {}),
    oversold: () => reader.seeRace(),
    locked: () => reader.addLock(),
    'sold once': () => reader.runTwoInstances(),
    'no block skipped': () => reader.checkAllBlocksUsed(),
    tested: () => reader.run('npm test\nnpm run test:e2e'),
  };
}

class Reader {
  readonly #sections = readSections();
  readonly #folder: string;
  readonly #redisUrl: string;

  constructor(folder: string, redisUrl: string) {
    this.#folder = folder;
    this.#redisUrl = redisUrl;
  }

  async install(tarball: string): Promise<void> {
    cpSync(tarball, join(this.#folder, '../nestjs-locked', basename(tarball)));
    const commands = this.#takeBlock('Install the package');

    await new Terminal(this.#folder).run(replacePassage(commands, /^docker run .*/m, ''));
  }

  /** @param additions the edits to make instead of replacing a file */
  writeShop(additions: Additions): void {
    for (const block of [...this.#takeBlocks('Write a shop'), ...this.#takeBlocks('Register LockModule')]) {
      const code = block.replaceAll('redis://localhost:6379', this.#redisUrl);
      const file = /^\/\/ (src\/\S+\.ts)\n/.exec(code)?.[1];
      if (!file) throw new ScriptError(`This code block names no file:\n${block}`);

      const add = additions[file];
      if (add) this.#edit(file, (source) => add(source, code));
      else writeFileSync(join(this.#folder, file), code);
    }
  }

  async seeRace(): Promise<void> {
    const port = await findFreePort();
    const requests = this.#takeBlock('See the race');

    await withOfflineTerminal(this.#folder, (terminal) =>
      terminal.serve(`PORT=${port} npm start`, port, () =>
        this.#expectStatuses(usePorts(requests, { 3000: port }), [201, 201]),
      ),
    );
  }

  addLock(): void {
    const block = this.#takeBlock('Add the lock');
    this.#edit('src/shop.service.ts', (source) => addLock(source, block));
  }

  async runTwoInstances(): Promise<void> {
    const ports = { 3000: await findFreePort(), 3001: await findFreePort() };
    const commands = usePorts(this.#takeBlock('Run two instances'), ports);
    const requests = usePorts(this.#takeBlock('Run two instances'), ports);
    const [build, first, second] = commands.split('\n');
    if (!build || !first || !second) throw new ScriptError(`Expected a build and two instances, but got:\n${commands}`);

    await withOfflineTerminal(this.#folder, async (terminal) => {
      await terminal.run(build);
      await terminal.serve(first, ports[3000], () =>
        terminal.serve(second, ports[3001], () => this.#expectStatuses(requests, [201, 409])),
      );
    });
  }

  checkAllBlocksUsed(): void {
    const skipped = [...this.#sections.values()].flat();
    if (skipped.length > 0) throw new ScriptError(`No step follows these code blocks:\n${skipped.join('\n')}`);
  }

  async run(commands: string): Promise<void> {
    await withOfflineTerminal(this.#folder, (terminal) => terminal.run(commands));
  }

  async #expectStatuses(requests: string, expected: number[]): Promise<void> {
    const redisCli = `redis-cli --no-auth-warning -u ${this.#redisUrl}`;
    const terminal = new Terminal(this.#folder, { no_proxy: '*' });
    const output = await terminal.run(replacePassage(requests, 'redis-cli', redisCli));

    const statuses = [...output.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => Number(status));
    if (String(statuses.sort((a, b) => a - b)) !== String(expected)) {
      throw new ScriptError(`Expected the statuses ${expected.join(' and ')}, but got:\n${output}`);
    }
  }

  /** Removes the code blocks of a section from those that remain: the first `count`, or else all. */
  #takeBlocks(heading: string, count = Infinity): [string, ...string[]] {
    const [first, ...others] = this.#sections.get(heading)?.splice(0, count) ?? [];
    if (first === undefined) throw new ScriptError(`The quick start has no code under "${heading}".`);
    return [first, ...others];
  }

  #takeBlock(heading: string): string {
    return this.#takeBlocks(heading, 1)[0];
  }

  #edit(file: string, change: (source: string) => string): void {
    const path = join(this.#folder, file);
    writeFileSync(path, change(readFileSync(path, 'utf8')));
  }
}

/** Replaces the page's ports. Any other port is an error, because it could belong to another program. */
function usePorts(commands: string, ports: Record<string, number>): string {
  return commands.replaceAll(/\b\d{4}\b/g, (port) => {
    if (!ports[port]) throw new ScriptError(`No application listens on port ${port}:\n${commands}`);
    return String(ports[port]);
  });
}
