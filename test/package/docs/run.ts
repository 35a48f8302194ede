import type { Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { LockModule, memory } from 'nestjs-locked';
import ts from 'typescript';
import { findContextFile, type Program, findTypeStub } from './program.js';

const SERVERS = /redis|postgres|mysql|mariadb|zookeeper|mongo|cassandra|protoPath/i;
const IMPORTS = /^import (?!type )[^;]*'(?<module>[^']+)';$/gm;

/** Whether a program needs neither a server nor a package that is not installed. */
export function canRun({ source, snippet }: Program): boolean {
  // It would listen on a port, and its AppModule may need a server.
  if (snippet.file === 'src/main.ts') return false;

  const modules = [...source.matchAll(IMPORTS)].map(({ groups }) => groups?.['module'] ?? '');
  return !SERVERS.test(snippet.code) && modules.every((module) => findTypeStub(module) === undefined);
}

/** Whether a snippet defines Jest tests or hooks. Importing it adds them to the importing spec. */
export const hasTests = ({ snippet }: Program): boolean => /^ *(it|afterAll)\(/m.test(snippet.code);

/** Runs a snippet's statements, starts its `AppModule` if it has one, and calls its methods. */
export async function run(program: Program): Promise<void> {
  const exported = (await import(program.path)) as { readonly AppModule?: Type; readonly Snippet?: Type };
  if (exported.AppModule) await startApplication(exported.AppModule);
  if (exported.Snippet)
    await callMethods(exported.Snippet, program, (await import(findContextFile(program.snippet.page))) as Context);
}

type Context = Readonly<Record<string, unknown>>;

async function startApplication(module: Type): Promise<void> {
  const app = await Test.createTestingModule({ imports: [module] }).compile();
  await app.init();
  await app.close();
}

/**
 * Calls each method with the context's values, matched by parameter name. A destructured parameter receives the whole
 * context.
 */
async function callMethods(provider: Type, { source }: Program, context: Context): Promise<void> {
  const imports = (context['imports'] as Type[] | undefined) ?? [LockModule.forRoot({ backend: memory() })];
  const app = await Test.createTestingModule({ imports, providers: [provider] }).compile();
  await app.init();
  const instance = app.get<Record<string, (...args: unknown[]) => unknown>>(provider);
  for (const [method, parameters] of listMethods(source)) {
    const values = parameters.map((name) => (ts.isIdentifier(name) ? getArgument(context, name.text) : context));
    await instance[method]?.(...values);
  }
  await app.close();
}

function getArgument(context: Context, name: string): unknown {
  if (name in context) return context[name];
  throw new Error(`The context has no value for the parameter ${name}.`);
}

function listMethods(source: string): [method: string, parameters: ts.BindingName[]][] {
  const file = ts.createSourceFile('snippet.ts', source, ts.ScriptTarget.ES2022, true);
  const members = file.statements.flatMap((statement) =>
    ts.isClassDeclaration(statement) ? [...statement.members] : [],
  );
  return members
    .filter((member) => ts.isMethodDeclaration(member))
    .map(({ name, parameters }) => [name.getText(), parameters.map((parameter) => parameter.name)]);
}
