import { formatKey, Locked, LockKeyError } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { compileKey } from '../../../lib/keys/index.js';
import { evaluateClass, type Method } from './evaluate.js';

function resolve(parameters: string, template: string, args: unknown[]): string {
  const { prototype: target } = evaluateClass(`class Stock { sync(${parameters}) {} }`);
  const method = Reflect.get(target, 'sync') as Method;
  const lockKeyPositions = new Map([['named', 0]]);
  return compileKey(template, { target, property: 'sync', method, lockKeyPositions }).resolve(args);
}

describe('a key whose parameter has a default value', () => {
  const CAUSE = /default value .* does not apply.*key function/;

  it.each<[string, string, unknown[]]>([
    ["region = 'eu'", '<region>', []],
    ["id, region = 'eu'", '<region>', [7, undefined]],
    ["region = 'eu'", '<0>', []],
    ["region = 'eu'", '<named>', []],
    ["options = { region: 'eu' }", '<options.region>', []],
    ["{ region } = { region: 'eu' }", '<0.region>', []],
    ["{ region = 'eu' }", '<0.region>', [{}]],
    ["{ region = 'eu' }", '<0.region>', [{ region: undefined }]],
  ])('names that as the cause for (%s) and %s', (parameters, template, args) => {
    expect(() => resolve(parameters, template, args)).toThrow(LockKeyError);
    expect(() => resolve(parameters, template, args)).toThrow(CAUSE);
  });

  it.each<[string, string, unknown[]]>([
    ["region = 'eu'", '<region>', [null]],
    ["region = 'eu'", '<region>', ['']],
    ["id, region = 'eu'", '<id>', []],
    ["options = { region: 'eu' }", '<options.region>', [{}]],
    ["{ region } = { region: 'eu' }", '<0.region>', [{}]],
    ["{ id, region = 'eu' }", '<0.id>', [{}]],
  ])('names no default value that would not apply anyway, for (%s) and %s', (parameters, template, args) => {
    expect(() => resolve(parameters, template, args)).toThrow(LockKeyError);
    expect(() => resolve(parameters, template, args)).not.toThrow(/default/);
  });

  it('works with an argument, or with the key function that the error advises', async () => {
    class Stock {
      @Locked((region = 'eu') => formatKey`sync:${region}`)
      async sync(region = 'eu'): Promise<string> {
        return region;
      }
    }

    const fake = provideFakeLocks();
    expect(await bindLocks(new Stock(), fake).sync()).toBe('eu');
    expect(fake.keys).toEqual(['sync:eu']);
    expect(resolve("region = 'eu'", 'sync:<region>', ['us'])).toBe('sync:us');
  });
});
