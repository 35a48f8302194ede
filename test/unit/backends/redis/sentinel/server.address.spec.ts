import { applyNatMap, isConnectedTo } from '../../../../../lib/backends/redis/sentinel/server.address.js';

describe('isConnectedTo', () => {
  it.each([
    ['127.0.0.1', '127.0.0.1', 6379, true],
    ['127.0.0.1', 'localhost', 6379, true],
    ['2001:db8::1', '2001:0db8:0:0:0:0:0:1', 6379, true],
    ['::ffff:192.0.2.1', '192.0.2.1', 6379, true],
    ['192.0.2.1', '192.0.2.2', 6379, false],
    ['127.0.0.1', '127.0.0.1', 6380, false],
    [undefined, '127.0.0.1', 6379, false],
  ])('compares a peer at %s, port 6379, with %s, port %d', async (remoteAddress, host, port, expected) => {
    expect(await isConnectedTo({ remoteAddress, remotePort: 6379 }, { host, port })).toBe(expected);
  });
});

describe('applyNatMap', () => {
  const announced = { host: 'redis-1', port: 6379 };
  const mapped = { host: 'gateway', port: 7001 };

  it.each([
    ['an object', { 'redis-1:6379': mapped }, mapped],
    ['a function', (key: string) => (key === 'redis-1:6379' ? mapped : null), mapped],
    ['a port that is a string', { 'redis-1:6379': { ...mapped, port: '7001' as unknown as number } }, mapped],
    ['an object without the address', { 'redis-2:6379': mapped }, announced],
    ['a function without a result', () => null, announced],
    ['no map', undefined, announced],
  ])('accepts %s', (_title, natMap, expected) => {
    expect(applyNatMap(announced, natMap)).toEqual(expected);
  });
});
