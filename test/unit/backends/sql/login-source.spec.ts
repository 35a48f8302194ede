import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import { LoginSource } from '../../../../lib/backends/sql/mysql/login-source.js';
import { systemClock } from '../../../../lib/core/time/clock.js';

const DENIED = 'ER_ACCESS_DENIED_ERROR';

let source: LoginSource;
let now: number;
let sent: unknown[];

beforeEach(() => {
  let calls = 0;
  source = new LoginSource(() => Promise.resolve({ password: `token-${++calls}` }));
  now = 0;
  sent = [];
  jest.spyOn(systemClock, 'mono').mockImplementation(() => now);
});
afterEach(() => void jest.restoreAllMocks());

/** Connects to an imitation of a server, which fails with each of the codes and then accepts the login. */
function connect(...codes: string[]): Promise<void> {
  return source.connect(2_000, ({ password }) => {
    sent.push(password);
    const code = codes.shift();
    return code === undefined ? Promise.resolve() : Promise.reject(Object.assign(new Error(code), { code }));
  });
}

it.each(['ECONNREFUSED', 'ENOTFOUND', 'PROTOCOL_CONNECTION_LOST', 'ER_CON_COUNT_ERROR'])(
  'reuses a login for 200 ms after %s',
  async (code) => {
    for (now of [0, 199, 200]) await expect(connect(code)).rejects.toThrow(code);
    expect(sent).toEqual(['token-1', 'token-1', 'token-2']);
    expect(inspect(source, { depth: null, showHidden: true })).not.toContain('token-2');
  },
);

it('shares the next login of an outage while its first attempt is still running', async () => {
  await expect(connect('ECONNREFUSED')).rejects.toThrow('ECONNREFUSED');
  now = 200;
  await source.connect(2_000, () => connect());
  await connect();
  expect(sent).toEqual(['token-1', 'token-2', 'token-3']);
});

it('does not reuse a new login that the server has accepted or refused', async () => {
  await connect();
  await expect(connect(DENIED)).rejects.toThrow(DENIED);
  await connect();
  expect(sent).toEqual(['token-1', 'token-2', 'token-3']);
});

it('repeats the attempt with a new login if the server refuses a reused one', async () => {
  await expect(connect('ECONNREFUSED')).rejects.toThrow('ECONNREFUSED');
  await connect(DENIED);
  await connect();
  expect(sent).toEqual(['token-1', 'token-1', 'token-2', 'token-3']);
});

it('gives up if the server refuses the new login too', async () => {
  await expect(connect('ECONNREFUSED')).rejects.toThrow('ECONNREFUSED');
  await expect(connect(DENIED, DENIED)).rejects.toThrow(DENIED);
});
