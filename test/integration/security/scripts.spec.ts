import { readFile } from 'node:fs/promises';
import { SOURCE } from '../../../lib/backends/redis/lua/lock.script.js';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Names that stand for keys of KEYS: what `read` takes from it, and the parameter of a function that is given one. */
const KEYS = /^(lock|floor|queue|waiters|key|KEYS\[k\])$/;
const WITHOUT_KEYS = new Set(['TIME', 'PUBLISH']);

describe('R22: what runs inside of Redis', () => {
  it('is one text, made when the module is loaded, with two constants of ours in it and nothing else', async () => {
    const insideOf = async (file: string): Promise<(string | undefined)[]> => {
      const text = await readFile(`lib/backends/redis/lua/${file}`, 'utf8');
      return [...text.matchAll(/\$\{(.*?)\}/g)].map(([, inside]) => inside);
    };
    expect(await insideOf('lock.script.ts')).toEqual([
      ...['QUICK_SOURCE', 'String(LONGEST_ALIVE_MS)', 'SHARE_SOURCE', 'QUEUE_SOURCE', 'SHARE_OPERATIONS'],
    ]);
    expect(await insideOf('queue.script.ts')).toEqual(['COUNTED']);
    for (const part of ['quick', 'share']) expect(await insideOf(`${part}.script.ts`)).toEqual([]);
    expect(SOURCE).not.toMatch(/loadstring|load\(|dofile|redis\.(p?call)\(\s*[^'\s]/);
  });

  it('touches no key but those that it is given as KEYS, so that clusters and rights hold', () => {
    const calls = [...SOURCE.matchAll(/redis\.p?call\('([A-Z]+)'(?:, ([\w[\]]+))?/g)];
    expect(calls.length).toBeGreaterThan(20);
    const strange = calls.filter(([, command = '', key = '']) => !WITHOUT_KEYS.has(command) && !KEYS.test(key));
    expect(strange.map(([call]) => call)).toEqual([]);
  });

  it('is the only script: the others pass it on', async () => {
    const { stdout } = await promisify(execFile)('grep', ['-roE', '\\.(eval|evalsha|script)\\([^,)]*', 'lib/']);
    expect([...new Set(stdout.trim().split('\n'))].sort()).toEqual([
      'lib/backends/redis/client/ready.client.ts:.eval(...args',
      'lib/backends/redis/client/ready.client.ts:.evalsha(...args',
      'lib/backends/redis/client/replicated.client.ts:.eval(...args',
      'lib/backends/redis/client/replicated.client.ts:.evalsha(...args',
      'lib/backends/redis/protocol/run-script.ts:.eval(SOURCE',
      'lib/backends/redis/protocol/run-script.ts:.evalsha(SHA',
    ]);
  });
});
