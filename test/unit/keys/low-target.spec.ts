// Uses the real output of TypeScript and SWC. `npm run apps -- nx` runs webpack.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import { transformSync } from '@swc/core';
import ts from 'typescript';
import { Locked, LockKey } from '../../../lib/index.js';
import { bindLocks, provideFakeLocks } from '../../../lib/testing/index.js';

type Target = 'ES5' | 'ES2015' | 'ES2016' | 'ES2017' | 'ES2018';
type Orders = new () => { pay: (...args: unknown[]) => Promise<unknown> };

function compileWithTypeScript(source: string, target: Target, importHelpers = false): string {
  const compilerOptions = {
    target: ts.ScriptTarget[target],
    module: ts.ModuleKind.CommonJS,
    experimentalDecorators: true,
    importHelpers,
  };
  return ts.transpileModule(source, { compilerOptions }).outputText;
}

function compileWithSwc(source: string, target: Target): string {
  const parser = { syntax: 'typescript', decorators: true } as const;
  const jsc = { parser, target: target.toLowerCase() as Lowercase<Target> };
  return transformSync(source, { swcrc: false, jsc, module: { type: 'commonjs' } }).code;
}

const COMPILERS = {
  TypeScript: compileWithTypeScript,
  'TypeScript with importHelpers': (source: string, target: Target) => compileWithTypeScript(source, target, true),
  SWC: compileWithSwc,
};
type Compiler = keyof typeof COMPILERS;

/** A decorator that hides the source of its method. */
function Wrapped(_target: object, _property: string, descriptor: PropertyDescriptor): void {
  descriptor.value = new Proxy(descriptor.value as object, {});
}

/** Compiles and loads a class whose first member has `@Locked(template)`. */
function load(compiler: Compiler, target: Target, members: string, template = 'order:<id>'): Orders {
  const code = COMPILERS[compiler](`export class Orders { @Locked('${template}') ${members} }`, target);
  const exports = {} as { Orders: Orders };
  const scope = { exports, require: createRequire(resolve('package.json')), Locked, LockKey, Wrapped };
  Reflect.apply(compileFunction(code, Object.keys(scope)), undefined, Object.values(scope));
  return exports.Orders;
}

async function getLockedKeys(Service: Orders): Promise<readonly string[]> {
  const fake = provideFakeLocks();
  await bindLocks(new Service(), fake).pay('7', {});
  return fake.keys;
}

const RAISE_TARGET = 'A compiler `target` below ES2018 can hide the parameters of an async method.';

describe.each<[Compiler, Target, string]>([
  ['TypeScript', 'ES2015', 'async pay(id, count = 1) {}'],
  ['TypeScript', 'ES2016', 'async pay(id, { count }) {}'],
  ['TypeScript', 'ES5', 'async pay(id, count = 1) {}'],
  ['TypeScript', 'ES2015', 'async pay(id = String(1)) { super.toString(); }'],
  ['TypeScript', 'ES2015', '@Wrapped async pay(id, count = 1) {}'],
  ['TypeScript with importHelpers', 'ES2015', 'async pay(id, count = 1) {}'],
  ['SWC', 'ES2015', 'async pay(id, { count }) {}'],
  ['SWC', 'ES5', 'async pay(id, { count }) {}'],
  ['SWC', 'ES2015', '@Wrapped async pay(id, { count }) {}'],
])('%s for %s: %s', (compiler, target, method) => {
  it('names the target as the cause', () => {
    expect(() => load(compiler, target, method)).toThrow(RAISE_TARGET);
  });

  it('locks the key with the advised target', async () => {
    expect(await getLockedKeys(load(compiler, 'ES2018', method))).toEqual(['order:7']);
  });

  it('locks the key with @LockKey()', async () => {
    const marked = method.replace('(id', "(@LockKey('id') id");
    expect(await getLockedKeys(load(compiler, target, marked))).toEqual(['order:7']);
  });

  it('suggests no name that the compiler has made up', () => {
    expect(() => load(compiler, target, method)).not.toThrow('Did you mean');
  });
});

it.each<Compiler>(['TypeScript', 'SWC'])(
  'advises a target that is high enough for an async generator (%s)',
  (compiler) => {
    const method = 'async *pay(id, { count }) {}';
    expect(() => load(compiler, 'ES2017', method)).toThrow(RAISE_TARGET);
    expect(() => load(compiler, 'ES2018', method)).not.toThrow();
  },
);

describe.each<Compiler>(['TypeScript', 'SWC'])('a low target of %s is not blamed', (compiler) => {
  it.each([
    ['another method has the name', 'async pay(order) {} async refund(id, { count }) {}'],
    ['an inner function has the name', 'pay(order) { return async function (id, { count }) {}; }'],
  ])('if %s', (_, members) => {
    expect(() => load(compiler, 'ES2015', members)).toThrow('the parameters are (order). Did you mean `<order>`?');
  });
});
