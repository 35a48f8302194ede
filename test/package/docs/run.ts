import type { Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { LockModule, memory } from 'nestjs-locked';
import ts from 'typescript';
import { contextOf, type Program, standInOf } from './program.js';

const SERVERS = /redis|postgres|mysql|mariadb|zookeeper/i;
const IMPORTS = /^import (?!type )[^;]*'(?<module>[^']+)';$/gm;

/** Everything that needs neither a server nor a package that is not installed. */
export function canRun({ source, snippet }: Program): boolean {
  const modules = [...source.matchAll(IMPORTS)].map(({ groups }) => groups?.['module'] ?? '');
  return !SERVERS.test(snippet.code) && modules.every((module) => standInOf(module) === undefined);
}

/** Snippets with tests of their own add them to the spec that imports them. */
export const hasTests = ({ snippet }: Program): boolean => /^ *it\(/m.test(snippet.code);

/** Does what the snippet says: statements are run, an application is started, a method is called. */
export async function run(program: Program): Promise<void> {
  const made = (await import(program.path)) as { readonly AppModule?: Type; readonly Snippet?: Type };
  if (made.AppModule) await start(made.AppModule);
  if (made.Snippet) await call(made.Snippet, program, (await import(contextOf(program.snippet.page))) as Context);
}

type Context = Readonly<Record<string, unknown>>;

async function start(module: Type): Promise<void> {
  const app = await Test.createTestingModule({ imports: [module] }).compile();
  await app.init();
  await app.close();
}

/** Methods get what the context has under the names of their parameters; for one that is taken apart, all of it. */
async function call(provider: Type, { source }: Program, context: Context): Promise<void> {
  const imports = (context['imports'] as Type[] | undefined) ?? [LockModule.forRoot({ backend: memory() })];
  const app = await Test.createTestingModule({ imports, providers: [provider] }).compile();
  await app.init();
  const instance = app.get<Record<string, (...args: unknown[]) => unknown>>(provider);
  for (const [method, parameters] of methodsIn(source)) {
    const values = parameters.map((name) => (ts.isIdentifier(name) ? valueIn(context, name.text) : context));
    await instance[method]?.(...values);
  }
  await app.close();
}

function valueIn(context: Context, name: string): unknown {
  if (name in context) return context[name];
  throw new Error(`The context has no value for the parameter ${name}.`);
}

function methodsIn(source: string): [method: string, parameters: ts.BindingName[]][] {
  const file = ts.createSourceFile('snippet.ts', source, ts.ScriptTarget.ES2022, true);
  const members = file.statements.flatMap((one) => (ts.isClassDeclaration(one) ? [...one.members] : []));
  return members
    .filter((member) => ts.isMethodDeclaration(member))
    .map(({ name, parameters }) => [name.getText(), parameters.map((parameter) => parameter.name)]);
}
