import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { Arguments } from '../../../lib/cli/arguments.js';
import { runCli } from '../../../lib/cli/cli.js';
import { Output } from '../../../lib/cli/output/output.js';
import { Target, TARGET_FLAGS } from '../../../lib/cli/target.js';
import { captureWarnings } from '../../support/capture-warnings.js';

/** Every case fails or finishes before it would connect. */
const URL = 'redis://user:secret@127.0.0.1:0';

async function run(...args: string[]) {
  const written = { stdout: '', stderr: '' };
  const create = (name: keyof typeof written) =>
    new Output({ write: (text) => (written[name] += text), on: () => undefined });
  return { code: await runCli(args, { stdout: create('stdout'), stderr: create('stderr') }), ...written };
}

describe('the command line', () => {
  const warnings = captureWarnings();

  beforeAll(() => {
    delete process.env['LOCK_URL'];
  });

  it.each(['', ' ', '\r'])('refuses the LOCK_NAMESPACE %j, with which it would miss the locks', async (value) => {
    process.env['LOCK_NAMESPACE'] = value;
    const { code, stderr } = await run('run', 'key', '--url', URL, '--', 'true').finally(() => {
      delete process.env['LOCK_NAMESPACE'];
    });
    expect(code).not.toBe(0);
    expect(stderr).toContain('LOCK_NAMESPACE is empty');
  });

  it.each([
    [[URL], 'must be a command'],
    [['list', URL], 'Pass the URL with --url'],
    [['list', `--url${URL}`], 'Unknown option'],
    [['list', '--url='], 'set LOCK_URL'],
    [['list', '--url', 'redis://user:secret/@127.0.0.1:0'], 'The backend URL has an invalid host'],
    [['list', '--url', URL, '--table', 'locks'], '--table does not apply'],
    [['list', '--url', 'sqlite:none.db?table=a', '--table', 'b'], '--table differs'],
    [['list', '--url', `"${URL}"`], 'The backend URL starts with a quotation mark'],
    [['list', '--url', `'${URL}'\r`], 'The backend URL starts with a quotation mark'],
    [['schema', '--url', `“${URL}”`], 'The backend URL starts with a quotation mark'],
    [['list', '--url', URL, '-n', '"shop"'], 'The namespace starts with a quotation mark'],
    [['run', 'key', '--url', URL, '-n', '', '--', 'true'], '--namespace is empty'],
    [['list', '--url', URL, '--database', 'shop'], '--database does not apply'],
    [['run', 'key', '--url', 'zookeeper://127.0.0.1:0', '--min-hold', '1m', '--', 'true'], 'On ZooKeeper'],
    [['inspect', '--url', URL], 'The key is missing'],
    [['revoke', 'key', '--token', '1e3'], 'decimal digits'],
    [['revoke', 'key', '--token', '1', '--id', 'a'], 'not both'],
    [['pause-job', 'key', '--url', URL], 'Pass --reason'],
    [['pause-job', 'key', '--url', URL, '--reason', ' '], 'Pass --reason'],
    [['pause-job', 'key', '--url', URL, '--reason', 'x'.repeat(201)], '1 to 200 characters'],
    [['pause-job', 'key', '--url', URL, '--reason', 'two', 'words'], 'Put quotes around'],
    [['resume-job', '--url', URL], 'The key is missing'],
    [['run', 'key', 'echo'], 'Put -- between'],
    [['run', 'key', '--wait', '10', '--', 'true'], '`--wait` needs a unit'],
    [['run', 'key', '--lease', '500ms', '--', 'true'], '`--lease` must be between 1s'],
    [['run', 'key', '--url', 'memory:', '--', 'true'], 'private to each process'],
    [['schema', 'postgres', '--table', 'a; DROP TABLE b'], '`table`'],
    [['schema', 'postgres', '--schema', 'a"."b'], '`schema`'],
    [['schema', 'redis'], 'no DDL'],
  ])('rejects %j with the exit code 64, and prints no password', async (args, message) => {
    const result = await run(...args);
    expect(result).toEqual({ code: 64, stdout: '', stderr: expect.stringContaining(message) });
    expect(result.stderr).not.toContain('secret');
  });

  it.each(['shop\r', ' shop ', '\uFEFFshop', 'shop\u00A0'])('ignores the white space in the namespace %j', (name) => {
    expect(new Target(new Arguments(['--url', URL, '-n', name], TARGET_FLAGS)).namespace).toBe('shop');
  });

  it.each([
    [['--url', `${URL}\t#local`], 'The backend URL seems to end with a comment'],
    [['--url', URL, '-n', 'shop ; production'], 'The namespace seems to end with a comment'],
  ])('warns about the comment in %j', (args, message) => {
    new Target(new Arguments(args, TARGET_FLAGS)).describe();
    expect(warnings).toEqual([expect.stringContaining(message)]);
  });

  it("names the quotes in an application's URL too", async () => {
    await expect(loadBackend(`"${URL}"`)).rejects.toThrow('starts with a quotation mark');
  });

  it('reports an error as JSON with --json', async () => {
    const { stdout } = await run('inspect', '--json');
    expect(JSON.parse(stdout)).toEqual({ error: { exitCode: 64, message: expect.stringContaining('key is missing') } });
  });

  it.each(['list', 'inspect', 'revoke', 'jobs', 'pause-job', 'resume-job', 'forget-job', 'run', 'doctor', 'schema'])(
    'has help for %s',
    async (name) => {
      expect((await run('--help')).stdout).toContain(`\n  ${name} `);
      const page = new RegExp(`^Usage: nestjs-locked ${name} .*--namespace.*Exit codes:.*Examples:`, 's');
      expect(await run(name, '--help')).toEqual({ code: 0, stdout: expect.stringMatching(page), stderr: '' });
    },
  );

  it.each([
    ['order-service', '"order-service".'],
    ['', ''],
  ])('prints the DDL for the schema %p', async (schema, prefix) => {
    const { stdout } = await run('schema', 'postgres', '--fences', '--schema', schema);
    const tables = ['"nestjs_locked"', '"nestjs_locked_marks"', '"nestjs_locked_fences"'];
    expect(stdout.match(/(?<=CREATE TABLE IF NOT EXISTS )\S+/g)).toEqual(tables.map((table) => prefix + table));
  });

  it('prints the DDL with the table and schema of the URL', async () => {
    const { stdout } = await run('schema', '--fences', '--url', 'postgres://127.0.0.1:0/shop?table=locks&schema=app');
    const tables = ['"app"."locks"', '"app"."locks_marks"', '"app"."nestjs_locked_fences"'];
    expect(stdout.match(/(?<=CREATE TABLE IF NOT EXISTS )\S+/g)).toEqual(tables);
  });

  it.each([
    ['redis+sentinel://user:secret@a:1,b:2/main', 'redis+sentinel://a:1,b:2/main'],
    ['mongodb://db/shop?tlsCertificateKeyFilePassword=secret', 'mongodb://db/shop'],
    ['postgres://user:se@cret@db/shop', 'postgres://db/shop'],
    ['zookeeper://user:12/secret@db', 'zookeeper:'],
    ['mysql://user:12?secret@db/shop', 'mysql:'],
  ])('describes %s as %s', (url, address) => {
    const target = new Target(new Arguments(['--url', url, '-n', 'shop'], TARGET_FLAGS));
    expect(target.describe()).toBe(`${address} (namespace shop)`);
  });
});
