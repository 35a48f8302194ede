import { CliProcess, installPython, runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import type { Claim, Locker } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';

allowWarnings(/^NESTJS_LOCKED_KEY .* both a claim and a lock/);

const lockers = new Lockers();
let server: RedisServer;
let shop: Locker;

beforeAll(async () => {
  await installPython();
  server = await startRedis();
  shop = await lockers.open(server.url, { namespace: 'shop' });
}, 120_000);

afterAll(async () => {
  CliProcess.killAll();
  await lockers.stop();
  await server.stop();
});

it("inspect shows a claim's owner as text, with its expiry and token", async () => {
  await shop.claim('doc:1', { owner: 'ann "\u202Eevil\u2028', ttl: '10m' });
  const claim = (await shop.getClaim('doc:1'))!;
  const { code, stdout } = await runCli(['inspect', 'shop:doc:1', '--url', server.url]);
  expect(stdout).toContain('"shop:doc:1" is claimed. No lease holds it.');
  expect(stdout).toContain(String.raw`Claimed by "ann \"\u202eevil\u2028"`);
  expect(stdout).toMatch(new RegExp(`Expires +${claim.expiresAt.toISOString()}\n +Token +${claim.token}\n`));
  expect(code).toBe(0);
});

it('inspect still shows the lock if the claim cannot be read, and exits with 69', async () => {
  await shop.marks!.replace('shop:doc:2#claim', undefined, 'invalid');
  const { code, stdout } = await runCli(['inspect', 'doc:2', '-n', 'shop', '--json', '--url', server.url]);
  const gaps = [{ code: 'unverified', message: expect.stringContaining('The claim could not be read.') }];
  expect([code, JSON.parse(stdout)]).toMatchObject([69, { state: 'free', claim: null, gaps }]);
});

describe('revoke', () => {
  const toArgs = (key: string, ...flags: string[]) => ['revoke', key, '-n', 'shop', '--url', server.url, ...flags];

  async function take(key: string, owner = 'ann'): Promise<Claim> {
    await shop.claim(key, { owner, ttl: '365d' });
    return (await shop.getClaim(key))!;
  }

  it('without --claim names the claim and leaves it', async () => {
    const claim = await take('mentioned');
    const { code, stdout } = await runCli(toArgs('mentioned', '--yes'));
    expect(stdout).toContain('The claim of "ann" remains. To end it, add --claim.');
    expect([code, await shop.getClaim('mentioned')]).toEqual([1, claim]);
  });

  it('without --claim still revokes a lease if the claim cannot be read', async () => {
    await shop.marks!.replace('shop:unreadable#claim', undefined, 'invalid');
    await shop.acquire('unreadable');
    await Lockers.untilVisible(await lockers.open(server.url), 'shop:unreadable');
    const { code, stdout } = await runCli(toArgs('unreadable', '--yes'));
    expect([code, stdout]).toEqual([0, expect.stringContaining('The claim could not be read.')]);
    expect((await runCli(toArgs('unreadable', '--claim', '--yes'))).code).toBe(69);
  });

  it.each([
    { answer: 'y', code: 0 },
    { answer: '', code: 1 },
  ])('--claim shows the claim, asks, and exits with $code after the answer "$answer"', async ({ answer, code }) => {
    const claim = await take(`asked:${code}`, 'ann \u202Eevil');
    const cli = CliProcess.onTerminal(toArgs(claim.key, '--claim'));
    await cli.untilPrinted(new RegExp(`${claim.token}.*Revoke the claim of "ann \\\\u202eevil" on .*\\[y/N\\]`, 's'));
    cli.child.stdin.write(`${answer}\n`);
    expect(await cli.result).toMatchObject({ code, stdout: expect.not.stringContaining('\u202E') });
    expect(await shop.getClaim(claim.key)).toEqual(code === 0 ? undefined : claim);
  });

  it('--claim spares a claim that the same owner took while the question was open', async () => {
    await take('changed');
    const cli = CliProcess.onTerminal(toArgs('changed', '--claim'));
    await cli.untilPrinted(/\[y\/N\]/);
    await shop.releaseClaim('changed', 'ann');
    const next = await take('changed');
    cli.child.stdin.write('y\n');
    expect(await cli.result).toMatchObject({ code: 1, stdout: expect.stringContaining('has already ended') });
    expect(await shop.getClaim('changed')).toEqual(next);
  });

  it('--claim in a script needs --yes, respects --token, and leaves a lease on the key', async () => {
    const claim = await take('script');
    const lease = await shop.acquire('script');
    const run = (...flags: string[]) => runCli(toArgs('script', '--claim', ...flags));
    expect(await run()).toMatchObject({ code: 64, stderr: expect.stringContaining(`--token ${claim.token} --yes`) });
    expect(await run('--yes', '--token', String(claim.token - 1n))).toMatchObject({ code: 1 });
    expect(await run('--yes', '--wait', '1s')).toMatchObject({ code: 64, stderr: expect.stringContaining('--wait') });
    expect(await shop.getClaim('script')).toEqual(claim);

    const { code, stdout } = await run('--yes', '--json', '--token', String(claim.token));
    const result = { key: 'shop:script', outcome: 'revoked', claim: { owner: 'ann', token: String(claim.token) } };
    expect([code, JSON.parse(stdout)]).toMatchObject([0, result]);
    expect([await shop.getClaim('script'), lease.state]).toEqual([undefined, 'held']);
    expect(await run('--yes')).toMatchObject({ code: 1, stdout: expect.stringContaining('has no claim') });
  });
});
