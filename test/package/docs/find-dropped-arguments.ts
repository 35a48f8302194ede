// Finds the interceptors that would lose a parameter which the other library adds, by their syntax.

import ts from 'typescript';
import { listNodes } from './find-patches.js';

/** Returns the source of each use of an interceptor's `proceed` that does not pass on the list of arguments. */
export function findDroppedArguments(code: string): string[] {
  const nodes = listNodes(ts.createSourceFile('file.ts', code, ts.ScriptTarget.Latest, true));

  return nodes.filter(isInterceptor).flatMap((interceptor) => {
    const [args, proceed] = interceptor.parameters.slice(Math.max(findTypedArguments(interceptor), 0));
    if (!args || !proceed || !interceptor.body) return [];

    const list = getListName(args.name);
    const passesList = (node: ts.Node): boolean =>
      ts.isIdentifier(node) && node.text === list && !ts.isElementAccessExpression(node.parent);
    return listNodes(interceptor.body)
      .filter((node) => ts.isIdentifier(node) && node.text === proceed.name.getText() && !isMemberName(node))
      .filter(({ parent }) => !ts.isCallExpression(parent) || !parent.arguments.flatMap(listNodes).some(passesList))
      .map(({ parent }) => parent.getText().replace(/\n[^]*/, '…'));
  });
}

/** A function that is written inside a call of `intercept()` or `addInterceptor()`, or has an interceptor's types. */
function isInterceptor(node: ts.Node): node is ts.ArrowFunction | ts.FunctionDeclaration {
  if (!ts.isArrowFunction(node) && !ts.isFunctionDeclaration(node)) return false;

  const { parent } = node;
  if (ts.isCallExpression(parent) && /^(intercept|addInterceptor)$/.test(parent.expression.getText())) return true;
  if (ts.isVariableDeclaration(parent) && parent.type?.getText() === 'Interceptor') return true;

  return findTypedArguments(node) >= 0;
}

/** Returns the position of a list that is followed by a `Method`, or -1. */
function findTypedArguments({ parameters }: ts.SignatureDeclaration): number {
  const types = parameters.map(({ type }) => type?.getText() ?? '');
  return types.findIndex((type, index) => type.endsWith(']') && types[index + 1] === 'Method');
}

/** The name of all arguments, or of the rest of them. */
function getListName(name: ts.BindingName): string | undefined {
  if (ts.isIdentifier(name)) return name.text;

  const last = name.elements.at(-1);
  return last && ts.isBindingElement(last) && last.dotDotDotToken ? last.name.getText() : undefined;
}

function isMemberName(node: ts.Node): boolean {
  return ts.isPropertyAccessExpression(node.parent) && node.parent.name === node;
}
