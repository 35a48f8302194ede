// Runs the code of docs/recipes/outbox.md in two processes, on PostgreSQL. The mail provider is an imitation.
// The job's timer is running, so either process may send a mail, and the tests accept any number of extra runs.
import { EventEmitter, once } from 'node:events';
import { rm } from 'node:fs/promises';
import pg from 'pg';
import { CommandChild } from '../../support/processes/command-child.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { compileRecipe } from '../payments/compile-recipe.js';
import { ImitationMailProvider } from './imitation-mail-provider.js';

const RECIPIENTS = ['ann', 'bob', 'eve'];

/** The commands of outbox.child.mjs. Each returns `'done'`, or the message of its error. */
interface Commands {
  start(): string;
  order(recipients: readonly string[], fails?: boolean): string;
  run(): string;
  expire(): string;
}

type Instance = CommandChild<Commands>;

const provider = new ImitationMailProvider();
const instances = new Map<number, Instance>();
let server: SqlServer;
let pool: pg.Pool;
let folder: string;
let a: Instance;

function forkInstance(providerUrl: string): Instance {
  // A paused process warns that its job has lost the lock.
  const execArgv = ['--disable-warning=NESTJS_LOCKED_JOB'];
  const args = [folder, server.adminUrl, providerUrl];
  const child: Instance = new CommandChild('test/faults/outbox/outbox.child.mjs', args, { execArgv });
  instances.set(child.pid, child);
  return child;
}

const order = async (recipients = RECIPIENTS) => expect(await a.call('order', recipients)).toBe('done');
const getSorted = (recipients: string[]): string[] => recipients.toSorted();

async function readOutbox(): Promise<string[]> {
  const { rows } = await pool.query<{ recipient: string }>('SELECT recipient FROM outbox ORDER BY recipient');
  return rows.map(({ recipient }) => recipient);
}

/** Skips the minute for which failed mails are postponed, and runs the job. */
async function retry(): Promise<void> {
  await pool.query(`UPDATE outbox SET "dueAt" = "dueAt" - interval '1 minute'`);
  await a.call('run');
}

/** Makes the database reject each such statement on the outbox, at once or at COMMIT. */
async function reject(statement: 'INSERT' | 'DELETE', when: 'IMMEDIATE' | 'DEFERRED'): Promise<void> {
  await pool.query(`CREATE CONSTRAINT TRIGGER fault AFTER ${statement} ON outbox
    INITIALLY ${when} FOR EACH ROW EXECUTE FUNCTION fault()`);
}

const stopRejecting = () => pool.query('DROP TRIGGER IF EXISTS fault ON outbox');
const untilOutboxIsEmpty = () => pollUntil('the outbox is empty', async () => (await readOutbox()).length === 0);

/** Orders, and signals the process that sends the first mail, before it gets the reply. Returns that process. */
async function orderAndInterruptSender(signal: NodeJS.Signals): Promise<Instance> {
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
  for (const child of [a, forkInstance(providerUrl)]) expect(await child.call('start')).toBe('done');
}, 120_000);

afterEach(async () => {
  for (const child of instances.values()) child.kill('SIGCONT');
  await stopRejecting();
  await pool.query('TRUNCATE outbox');
  provider.reset();
});

afterAll(async () => {
  await Promise.all([...instances.values()].map((child) => child.stop()));
  provider.stop();
  await pool.end();
  await Promise.all([server.stop(), rm(folder, { recursive: true })]);
});

describe('the outbox recipe', () => {
  it('sends each mail with one request if both instances run the job', async () => {
    await order();
    await Promise.all([...instances.values()].map((child) => child.call('run')));
    await expectEachMailOnce();
    expect(getSorted(provider.requested)).toEqual(RECIPIENTS);
  });

  it('sends nothing if the method throws after it has added the mails', async () => {
    expect(await a.call('order', RECIPIENTS, true)).toBe('The order has failed.');
    await a.call('run');
    expect([provider.requested, await readOutbox()]).toEqual([[], []]);
  });

  it('sends nothing if COMMIT fails', async () => {
    await reject('INSERT', 'DEFERRED');
    expect(await a.call('order', RECIPIENTS)).toBe('Rejected.');
    await a.call('run');
    expect([provider.requested, await readOutbox()]).toEqual([[], []]);
  });

  it('sends the other mails once while the provider refuses one, and retries that one after a minute', async () => {
    provider.refusedRecipients.add('joe');
    await order(['ann', 'bob', 'joe', 'eve']);
    for (let run = 0; run < 5; run++) await a.call('run');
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
      async (pid: number) => {
        await instances.get(pid)!.call('expire');
        await new Promise(() => {});
      },
    ],
  ])('goes on with the other mails, and delivers each once, if %s', async (_, fault) => {
    provider.beforeNextReply = fault;
    await order();
    await a.call('run');
    expect([getSorted(provider.requested), await readOutbox()]).toEqual([RECIPIENTS, [provider.requested[0]]]);
    await retry();
    await expectEachMailOnce();
    expect(provider.requested).toHaveLength(4);
  });

  it('delivers each mail once if its row cannot be deleted', async () => {
    await reject('DELETE', 'IMMEDIATE');
    await order();
    await a.call('run');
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
      await sender.call('run');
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
