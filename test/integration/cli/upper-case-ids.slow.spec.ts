import { runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { until } from '../../support/nest/application.js';

const LOWER = 'order:507f1f77bcf86cd799439011';
const UPPER = 'order:507F1F77BCF86CD799439011';

const lockers = new Lockers();
let file: LockFile;
let url: string;

beforeAll(async () => {
  file = await LockFile.create();
  url = `sqlite:${file.path}`;
});

afterAll(async () => {
  await lockers.stop();
  await file.remove();
});

it('finds and revokes the lock of an upper-case ID', async () => {
  const lease = await (await lockers.open(url)).acquire(UPPER);
  const observer = await lockers.open(url);
  await until(async () => (await observer.inspect(LOWER)).state === 'held');

  const runJson = async (...args: string[]): Promise<unknown> =>
    JSON.parse((await runCli([...args, '--json', '--url', url])).stdout);
  expect(await runJson('inspect', UPPER)).toMatchObject({ key: LOWER, state: 'held' });
  expect(await runJson('list', UPPER)).toMatchObject({ locks: [{ key: LOWER }] });
  expect(await runJson('revoke', UPPER, '--yes')).toMatchObject({ key: LOWER, outcome: 'revoked' });
  expect(lease.signal.aborted).toBe(true);
  await lease.release();
});

it('runs a command under an upper-case ID only with --allow, and then keeps the spelling', async () => {
  await (await lockers.open(url)).using('create-tables', () => undefined);
  const run = (...flags: string[]) => runCli(['run', UPPER, '--url', url, ...flags, '--', 'echo', 'done']);
  expect(await run()).toMatchObject({ code: 64, stdout: '', stderr: expect.stringContaining('--allow key-spelling') });
  expect(await run('--allow', 'key-spelling')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(`Acquired "${UPPER}"`),
  });
});
