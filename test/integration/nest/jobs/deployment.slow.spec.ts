import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child } from '../../../support/processes/child.js';

const PROGRAM = join(process.cwd(), 'test/integration/nest/jobs/deployment.child.mjs');

let folder: string;
let children: Child<string>[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'deployment-'));
  children = [];
});
afterEach(async () => {
  await Promise.all(children.map((child) => child.stop()));
  await rm(folder, { recursive: true, force: true });
});

const waitFor = (child: Child<string>, event: string) =>
  child.receive({ matches: (message) => message === event, description: event });
const countMails = ({ messages }: Child<string>) => messages.filter((message) => message.startsWith('mail')).length;

async function start(options: object): Promise<Child<string>> {
  const child = new Child<string>(PROGRAM, [JSON.stringify({ backend: `sqlite:${folder}/locks.db`, ...options })]);
  children.push(child);
  await waitFor(child, 'ready');
  return child;
}

/** Starts a new instance and sends SIGTERM to the old one, whose job has one mail left. */
async function deployDuringRun(options: object): Promise<[old: Child<string>, replacement: Child<string>]> {
  const old = await start(options);
  old.send('schedule');
  const cron = await old.receive();
  await waitFor(old, 'mail 19');

  const replacement = await start({ ...options, cron });
  replacement.send('finish');
  replacement.send('await outcome');
  old.kill('SIGTERM');
  await waitFor(old, 'shutting down');
  return [old, replacement];
}

describe.each([false, true])('a deployment during a job with `waitForCompletion: %s`', (waitForCompletion) => {
  it('does not repeat a job that has read its signal and finishes', async () => {
    const [old, replacement] = await deployDuringRun({ waitForCompletion });
    old.send('finish');
    await Promise.all([old.exited, waitFor(replacement, 'done')]);

    expect([countMails(old), countMails(replacement)]).toEqual([20, 0]);
  }, 50_000);

  it('repeats a job that stops on its signal after the drain, without waiting for its lease', async () => {
    const [old, replacement] = await deployDuringRun({ waitForCompletion, stopsOnSignal: true, drain: '500ms' });
    await Promise.all([old.exited, waitFor(replacement, 'done')]);

    expect([countMails(old), countMails(replacement)]).toEqual([19, 20]);
  }, 50_000);
});
