import { jest } from '@jest/globals';
import { addInterceptor, intercept, type Interceptor } from '../../../lib/core/util/intercept.js';

function createClient() {
  const prototype = {
    name: 'client',
    send(text: string): string {
      return `${this.name}:${text}`;
    },
  };
  return { prototype, client: Object.create(prototype) as typeof prototype };
}

const append =
  (suffix: string): Interceptor =>
  ([text], proceed) =>
    proceed(`${String(text)}${suffix}`);

describe.each([
  ['intercept', intercept],
  ['addInterceptor', addInterceptor<unknown[]>],
])('%s', (_, patch) => {
  it('ignores a missing method', () => {
    const target = { send: 1 };
    for (const name of ['send', 'missing']) patch(target, name, append('a'));
    expect(target).toStrictEqual({ send: 1 });
  });

  it('keeps the receiver, and does not change the patch of a prototype', () => {
    const { client, prototype } = createClient();
    client.name = 'derived';
    patch(prototype, 'send', append('a'));
    patch(client, 'send', append('b'));
    expect([prototype.send(''), client.send('')]).toEqual(['client:a', 'derived:ba']);
  });

  it('runs a call without a receiver on the target', () => {
    const { client } = createClient();
    patch(client, 'send', append('a'));
    expect(client.send.call(undefined, '')).toBe('client:a');
  });

  it('follows a later change of the prototype', () => {
    const { client, prototype } = createClient();
    patch(client, 'send', append('a'));
    prototype.send = (text) => `traced:${text}`;
    expect(client.send('')).toBe('traced:a');
  });

  it('keeps a spy usable', () => {
    const client = { send: jest.fn() };
    patch(client, 'send', append('a'));
    client.send('');
    expect(client.send).toHaveBeenCalledWith('a');
  });
});

it('replaces an earlier interception, and ignores its late end', () => {
  const { client } = createClient();
  const undoFirst = intercept(client, 'send', append('a'));
  const undoSecond = intercept(client, 'send', append('b'));
  expect(client.send('')).toBe('client:b');
  undoFirst();
  expect(client.send('')).toBe('client:b');
  undoSecond();
  expect(client.send('')).toBe('client:');
});

it('reuses its wrapper, so that a pooled connection does not collect them', () => {
  const { client } = createClient();
  intercept(client, 'send', append('a'))();
  const before = { ...client };
  intercept(client, 'send', append('b'));
  expect({ ...client }).toEqual(before);
});

it('keeps a wrapper that other code has added since', () => {
  const { client } = createClient();
  const undo = intercept(client, 'send', append('a'));
  const send = client.send.bind(client);
  client.send = (text) => send(`${text}t`);
  undo();
  intercept(client, 'send', append('b'));
  expect(client.send('')).toBe('client:bt');
});

it('never replaces a permanent interceptor', () => {
  const { client } = createClient();
  addInterceptor(client, 'send', append('a'));
  addInterceptor(client, 'send', append('b'));
  const undo = intercept(client, 'send', append('c'));
  expect(client.send('')).toBe('client:cba');
  undo();
  expect(client.send('')).toBe('client:ba');
});
