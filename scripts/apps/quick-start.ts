/*
 * Follows the quick start in an unchanged project from `nest new`, with the page's own files and commands. It differs
 * from a reader in two ways: a temporary Redis server replaces the container, and free ports replace 3000 and 3001.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ScriptError } from '../support/script.ts';
import { withOfflineTerminal } from './offline.ts';
import { addLock, addToMain, addToModule, readSections, replacePassage } from './quick-start-page.ts';
import { findFreePort } from './requests.ts';
import { createStarter } from './starter.ts';
import { Terminal } from './terminal.ts';

/** What the page tells an existing project to do with the files that a new project replaces. */
const ADDITIONS = { 'src/app.module.ts': addToModule, 'src/main.ts': addToMain };

export function listQuickStartSteps(folder, recipe, tarball, redisUrl) {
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
  #sections = readSections();
  #folder;
  #redisUrl;

  constructor(folder, redisUrl) {
    this.#folder = folder;
    this.#redisUrl = redisUrl;
  }

  async install(tarball) {
    cpSync(tarball, join(this.#folder, '../nestjs-locked', basename(tarball)));
    const [commands] = this.#takeBlocks('Install the package', 1);

    await new Terminal(this.#folder).run(replacePassage(commands, /^docker run .*/m, ''));
  }

  /** @param additions by file, the edits to make instead of replacing it */
  writeShop(additions) {
    for (const block of [...this.#takeBlocks('Write a shop'), ...this.#takeBlocks('Register LockModule')]) {
      const code = block.replaceAll('redis://localhost:6379', this.#redisUrl);
      const file = /^\/\/ (src\/\S+\.ts)\n/.exec(code)?.[1];
      if (!file) throw new ScriptError(`This code block names no file:\n${block}`);

      if (additions[file]) this.#edit(file, (source) => additions[file](source, code));
      else writeFileSync(join(this.#folder, file), code);
    }
  }

  async seeRace() {
    const port = await findFreePort();
    const [requests] = this.#takeBlocks('See the race', 1);

    await withOfflineTerminal(this.#folder, (terminal) =>
      terminal.serve(`PORT=${port} npm start`, port, () =>
        this.#expectStatuses(usePorts(requests, { 3000: port }), [201, 201]),
      ),
    );
  }

  addLock() {
    const [block] = this.#takeBlocks('Add the lock', 1);
    this.#edit('src/shop.service.ts', (source) => addLock(source, block));
  }

  async runTwoInstances() {
    const ports = { 3000: await findFreePort(), 3001: await findFreePort() };
    const [commands, requests] = this.#takeBlocks('Run two instances', 2).map((block) => usePorts(block, ports));
    const [build, first, second] = commands.split('\n');

    await withOfflineTerminal(this.#folder, async (terminal) => {
      await terminal.run(build);
      await terminal.serve(first, ports[3000], () =>
        terminal.serve(second, ports[3001], () => this.#expectStatuses(requests, [201, 409])),
      );
    });
  }

  checkAllBlocksUsed() {
    const skipped = [...this.#sections.values()].flat();
    if (skipped.length > 0) throw new ScriptError(`No step follows these code blocks:\n${skipped.join('\n')}`);
  }

  async run(commands) {
    await withOfflineTerminal(this.#folder, (terminal) => terminal.run(commands));
  }

  async #expectStatuses(requests, expected) {
    const redisCli = `redis-cli --no-auth-warning -u ${this.#redisUrl}`;
    const terminal = new Terminal(this.#folder, { no_proxy: '*' });
    const output = await terminal.run(replacePassage(requests, 'redis-cli', redisCli));

    const statuses = [...output.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => Number(status));
    if (String(statuses.sort((a, b) => a - b)) !== String(expected)) {
      throw new ScriptError(`Expected the statuses ${expected.join(' and ')}, but got:\n${output}`);
    }
  }

  /** Removes the code blocks of a section from those that remain: the first `count`, or else all. */
  #takeBlocks(heading, count = Infinity) {
    const blocks = this.#sections.get(heading)?.splice(0, count) ?? [];
    if (blocks.length === 0) throw new ScriptError(`The quick start has no code under "${heading}".`);
    return blocks;
  }

  #edit(file, change) {
    const path = join(this.#folder, file);
    writeFileSync(path, change(readFileSync(path, 'utf8')));
  }
}

/** Replaces the page's ports. Any other port is an error, because it could belong to another program. */
function usePorts(commands, ports) {
  return commands.replaceAll(/\b\d{4}\b/g, (port) => {
    if (!ports[port]) throw new ScriptError(`No application listens on port ${port}:\n${commands}`);
    return ports[port];
  });
}
