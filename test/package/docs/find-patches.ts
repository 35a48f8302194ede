// Finds the code that changes an object, by its syntax. It misses the plain assignment of data, or of a function that
// is not defined in the same file.

import ts from 'typescript';

export interface Patch {
  /** Empty if the names are computed. */
  readonly members: readonly string[];
  /** Whether a function is assigned without `intercept.ts`. */
  readonly avoidsHelper: boolean;
}

const BY_NAME = /^(intercept|addInterceptor|(Object|Reflect)\.(set|defineProperty|deleteProperty|setPrototypeOf))$/;
const BY_OBJECT = /^Object\.(assign|defineProperties)$/;

export function findPatches(code: string): Patch[] {
  const nodes = listNodes(ts.createSourceFile('file.ts', code, ts.ScriptTarget.Latest, true));
  const functions = new Set<string | undefined>();
  const isFunction = (node?: ts.Node): boolean =>
    node !== undefined &&
    (ts.isFunctionLike(node) || functions.has(node.getText()) || /^(new Proxy|[\w.]+\.bind)\(/.test(node.getText()));
  for (const node of nodes)
    if (ts.isFunctionDeclaration(node) || (ts.isVariableDeclaration(node) && isFunction(node.initializer)))
      functions.add(node.name?.getText());

  const listProperties = (node?: ts.Node): Patch[] =>
    node && ts.isObjectLiteralExpression(node)
      ? node.properties.map((property) => ({
          members: property.name && ts.isIdentifier(property.name) ? [property.name.text] : [],
          avoidsHelper: isFunction(ts.isPropertyAssignment(property) ? property.initializer : property),
        }))
      : [{ members: [], avoidsHelper: false }];

  return nodes.flatMap((node): Patch[] => {
    if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.EqualsToken) {
      const { left, right } = node;
      if (!isFunction(right) || /^(this\.#?)?\w+$/.test(left.getText())) return [];
      return [{ members: ts.isPropertyAccessExpression(left) ? [left.name.text] : [], avoidsHelper: true }];
    }
    if (!ts.isCallExpression(node)) return [];
    const [callee, [target, name, value]] = [node.expression.getText(), node.arguments];
    if (!target || !name || /^(this$|error\b|new Error)/.test(target.getText())) return [];
    if (BY_OBJECT.test(callee)) return listProperties(name);
    if (!BY_NAME.test(callee)) return [];
    const definesMethod = listProperties(value).some((each) => each.members[0] === 'value' && each.avoidsHelper);
    return [{ members: listNames(name), avoidsHelper: callee === 'Reflect.set' ? isFunction(value) : definesMethod }];
  });
}

/** Reads a string, or the variable of a loop over a list of strings. */
function listNames(name: ts.Node): string[] {
  if (ts.isStringLiteral(name)) return [name.text];
  const loop = ts.findAncestor(name, ts.isForOfStatement);
  if (loop?.initializer.getText() !== `const ${name.getText()}`) return [];
  return loop.expression.getText().match(/(?<=')[\w$]+(?=')/g) ?? [];
}

/** Returns the node and all of its descendants. */
export function listNodes(root: ts.Node): ts.Node[] {
  const nodes: ts.Node[] = [];
  const visit = (node: ts.Node): void => {
    nodes.push(node);
    node.forEachChild(visit);
  };
  visit(root);
  return nodes;
}
