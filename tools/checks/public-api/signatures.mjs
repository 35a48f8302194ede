// Prints TypeDoc's declarations as TypeScript.
import { ReflectionKind, ReflectionType } from 'typedoc';

const MAX_LINE_LENGTH = 120;

/** Omits `| undefined` if the name is followed by `?`. */
export function printType(type, isOptional = false) {
  const types = isOptional && type.type === 'union' ? type.types.filter(({ name }) => name !== 'undefined') : [type];
  const text = types.map((part) => part.stringify(types.length > 1 ? 'unionElement' : 'none')).join(' | ');
  return text.replace(/"((?:[^"\\]|\\.)*)"/g, (literal, value) => (value.includes("'") ? literal : `'${value}'`));
}

export function printTypeParameters({ typeParameters }) {
  if (!typeParameters?.length) return '';
  const print = ({ name, type, default: defaultType }) =>
    name + (type ? ` extends ${printType(type)}` : '') + (defaultType ? ` = ${printType(defaultType)}` : '');
  return `<${typeParameters.map(print).join(', ')}>`;
}

/** TypeDoc names a destructured parameter `__namedParameters`. */
export const getParameterName = ({ name }) => (name === '__namedParameters' ? 'options' : name);

function printParameter(parameter) {
  const { isRest, isOptional } = parameter.flags;
  const name = `${isRest ? '...' : ''}${getParameterName(parameter)}${isOptional ? '?' : ''}`;
  return `${name}: ${printType(parameter.type, isOptional)}`;
}

/** Prints an overload of `declaration`. */
export function printSignature(signature, declaration) {
  const isConstructor = declaration.kindOf(ReflectionKind.Constructor);
  const keyword = declaration.kindOf(ReflectionKind.Function) ? 'function ' : printModifiers(declaration);
  const name = isConstructor
    ? `new ${declaration.parent.name}`
    : keyword + printName(declaration) + printTypeParameters(signature);
  const result = isConstructor ? '' : `: ${printType(signature.type)}`;
  const parameters = printParameters(signature);
  const line = `${name}(${parameters.join(', ')})${result};`;
  if (line.length <= MAX_LINE_LENGTH || parameters.length === 0) return line;
  return `${name}(\n${parameters.map((parameter) => `  ${parameter},\n`).join('')})${result};`;
}

/** TypeDoc names the member `[Symbol.asyncDispose]` `[asyncDispose]`. */
export const printName = ({ name, flags }) => name.replace(/^\[/, '[Symbol.') + (flags.isOptional ? '?' : '');

export const printModifiers = ({ flags }) =>
  (flags.isProtected ? 'protected ' : '') + (flags.isStatic ? 'static ' : '');

/** Prints a constant or a type alias. */
export function printDeclaration(symbol) {
  const name = symbol.name + printTypeParameters(symbol);
  if (!symbol.kindOf(ReflectionKind.Variable)) return `type ${name} = ${printType(symbol.type)};`;
  return `const ${name}${symbol.type.type === 'literal' ? ' =' : ':'} ${printType(symbol.type)};`;
}

const printParameters = ({ parameters = [] }) => parameters.map(printParameter);

const printCall = (signature, separator) =>
  `${printTypeParameters(signature)}(${printParameters(signature).join(', ')})${separator} ${printType(signature.type)}`;

// TypeDoc's own text for function and object types omits rest parameters, type parameters and the types of methods.
ReflectionType.prototype.getTypeString = function () {
  const { signatures = [], children = [] } = this.declaration;
  if (signatures.length === 1 && children.length === 0) return printCall(signatures[0], ' =>');
  const printMember = (member) =>
    member.signatures?.map((signature) => printName(member) + printCall(signature, ':')) ??
    `${printName(member)}: ${printType(member.type, member.flags.isOptional)}`;
  const members = [...signatures.map((signature) => printCall(signature, ':')), ...children.flatMap(printMember)];
  return members.length === 0 ? '{}' : `{ ${members.join('; ')} }`;
};
