// Runs the code of docs/recipes/outbox.md in two processes, on PostgreSQL. The mail provider is an imitation.
// The job's timer is running, so either process may send a mail, and the tests accept any number of extra runs.
import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { EventEmitter, on, once } from 'node:events';
import { rm } from 'node:fs/promises';
import pg from 'pg';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { compileRecipe } from '../payments/compile-recipe.js';
import { ImitationMailProvider } from './imitation-mail-provider.js';

const RECIPIENTS = ['ann', 'bob', 'eve'];

const provider = new ImitationMailProvider();
const instances = new Map<number | undefined, ChildProcess>();
let server: SqlServer;
let pool: pg.Pool;
let folder: string;
let a: ChildProcess;

function forkInstance(providerUrl: string): ChildProcess {
  // A paused process warns that its job has lost the lock.
  const execArgv = ['--disable-warning=NESTJS_LOCKED_JOB'];
  const child = fork('test/faults/outbox/outbox.child.mjs', [folder, server.adminUrl, providerUrl], { execArgv });
  instances.set(child.pid, child);
  return child;
}

/** Returns `'done'`, or the message of the command's error. */
async function call(
  child: ChildProcess,
  name: 'start' | 'order' | 'run' | 'expire',
  ...args: unknown[]
): Promise<string> {
  const id = randomUUID();
  const replies = on(child, 'message', { close: ['exit'] }) as AsyncIterable<[{ id: string; outcome: string }]>;
  child.send({ id, name, args });
  for await (const [reply] of replies) if (reply.id === id) return reply.outcome;
  throw new Error('The instance has exited.');
}

const order = async (recipients = RECIPIENTS) => expect(await call(a, 'order', recipients)).toBe('done');
const getSorted = (recipients: string[]): string[] => recipients.toSorted();

async function readOutbox(): Promise<string[]> {
  const { rows } = await pool.query<{ recipient: string }>('SELECT recipient FROM outbox ORDER BY recipient');
  return rows.map(({ recipient }) => recipient);
}

/** Skips the minute for which failed mails are postponed, and runs the job. */
async function retry(): Promise<void> {
  await pool.query(`UPDATE outbox SET "dueAt" = "dueAt" - interval '1 minute'`);
  await call(a, 'run');
}

/** Makes the database reject each such statement on the outbox, at once or at COMMIT. */
async function reject(statement: 'INSERT' | 'DELETE', when: 'IMMEDIATE' | 'DEFERRED'): Promise<void> {
  await pool.query(`CREATE CONSTRAINT TRIGGER fault AFTER ${statement} ON outbox
    INITIALLY ${when} FOR EACH ROW EXECUTE FUNCTION fault()`);
}

const stopRejecting = () => pool.query('DROP TRIGGER IF EXISTS fault ON outbox');
const untilOutboxIsEmpty = () => pollUntil('the outbox is empty', async () => (await readOutbox()).length === 0);

/** Orders, and signals the process that sends the first mail, before it gets the reply. Returns that process. */
async function orderAndInterruptSender(signal: NodeJS.Signals): Promise<ChildProcess> {
  const reply = new EventEmitter();
  const sending = new Promise<number>((resolve) => {
    provider.beforeNextReply = (pid) => (resolve(pid), once(reply, 'allowed'));
  });
  await order();
  const sender = instances.get(await sending)!;
  sender.kill(signal);
  reply.emit('allowed');
  return sender;
}

async function expectEachMailOnce(): Promise<void> {
  expect([getSorted(provider.delivered), await readOutbox()]).toEqual([RECIPIENTS, []]);
}

beforeAll(async () => {
  [server, folder] = await Promise.all([startPostgres(), compileRecipe('docs/recipes/outbox.md')]);
  pool = new pg.Pool({ connectionString: server.adminUrl });
  await pool.query(`CREATE FUNCTION fault() RETURNS trigger AS $$ BEGIN RAISE 'Rejected.'; END $$ LANGUAGE plpgsql`);
  const providerUrl = await provider.start();
  a = forkInstance(providerUrl);
  // One at a time, because each creates the tables.
  for (const child of [a, forkInstance(providerUrl)]) expect(await call(child, 'start')).toBe('done');
}, 120_000);

afterEach(async () => {
  for (const child of instances.values()) child.kill('SIGCONT');
  await stopRejecting();
  await pool.query('TRUNCATE outbox');
  provider.reset();
});

afterAll(async () => {
  for (const child of instances.values()) child.kill('SIGKILL');
  provider.stop();
  await pool.end();
  await Promise.all([server.stop(), rm(folder, { recursive: true })]);
});

describe('the outbox recipe', () => {
  it('sends each mail with one request if both instances run the job', async () => {
    await order();
    await Promise.all([...instances.values()].map((child) => call(child, 'run')));
    await expectEachMailOnce();
    expect(getSorted(provider.requested)).toEqual(RECIPIENTS);
  });

  it('sends nothing if the method throws after it has added the mails', async () => {
    expect(await call(a, 'order', RECIPIENTS, true)).toBe('The order has failed.');
    await call(a, 'run');
    expect([provider.requested, await readOutbox()]).toEqual([[], []]);
  });

  it('sends nothing if COMMIT fails', async () => {
    await reject('INSERT', 'DEFERRED');
    expect(await call(a, 'order', RECIPIENTS)).toBe('Rejected.');
    await call(a, 'run');
    expect([provider.requested, await readOutbox()]).toEqual([[], []]);
  });

  it('sends the other mails once while the provider refuses one, and retries that one after a minute', async () => {
    provider.refusedRecipients.add('joe');
    await order(['ann', 'bob', 'joe', 'eve']);
    for (let run = 0; run < 5; run++) await call(a, 'run');
    expect([getSorted(provider.delivered), await readOutbox()]).toEqual([RECIPIENTS, ['joe']]);
    expect(getSorted(provider.requested)).toEqual([...RECIPIENTS, 'joe']);
    provider.refusedRecipients.clear();
    await retry();
    expect([getSorted(provider.delivered), await readOutbox()]).toEqual([[...RECIPIENTS, 'joe'], []]);
  });

  it.each([
    ["the provider's reply is lost", () => 'drop'],
    [
      'the provider never replies',
      (pid: number) => call(instances.get(pid)!, 'expire').then(() => new Promise(() => {})),
    ],
  ])('goes on with the other mails, and delivers each once, if %s', async (_, fault) => {
    provider.beforeNextReply = fault;
    await order();
    await call(a, 'run');
    expect([getSorted(provider.requested), await readOutbox()]).toEqual([RECIPIENTS, [provider.requested[0]]]);
    await retry();
    await expectEachMailOnce();
    expect(provider.requested).toHaveLength(4);
  });

  it('delivers each mail once if its row cannot be deleted', async () => {
    await reject('DELETE', 'IMMEDIATE');
    await order();
    await call(a, 'run');
    expect([getSorted(provider.delivered), await readOutbox()]).toEqual([RECIPIENTS, RECIPIENTS]);
    await stopRejecting();
    await retry();
    await expectEachMailOnce();
  });

  if (IS_FULL_RUN) {
    it('delivers each mail once if the sender pauses past its lease, and that sender stops when it resumes', async () => {
      const sender = await orderAndInterruptSender('SIGSTOP');
      await untilOutboxIsEmpty();
      sender.kill('SIGCONT');
      await call(sender, 'run');
      await expectEachMailOnce();
      expect(provider.requested).toHaveLength(4);
    });
  }

  // This test is the last, because it leaves only one instance.
  it('delivers each mail once if the sender dies before it has deleted the row', async () => {
    await orderAndInterruptSender('SIGKILL');
    await untilOutboxIsEmpty();
    await expectEachMailOnce();
    expect(provider.requested).toHaveLength(4);
  });
});
