// Reads a method's parameter names from the source text of its class. argument.resolver.ts needs this if another
// decorator has replaced the method with a wrapper, whose own source has other parameters.

import { type Parameter, readParameterList, readParameters } from './parameter.reader.js';
import type { Token } from './source.tokenizer.js';

interface Member {
  readonly name: string | undefined;
  readonly isStatic: boolean;
  readonly parameters: Parameter[] | undefined;
  /** The index of the first token of the next member. */
  readonly next: number;
}

const MODIFIERS = new Set(['static', 'async', 'get', 'set', 'accessor']);
const TOKENS_AFTER_NAME = new Set(['(', '=', '}']);
/** Keywords that continue an expression on a new line. Any other word there starts the next member. */
const CONTINUATION_KEYWORDS = new Set(['in', 'instanceof', 'extends']);

/**
 * Finds a method or function-valued field in the tokens of a class and returns its parameters. Returns `undefined` if
 * the member is missing or any part of the class cannot be parsed, because a wrong parameter name would lock the wrong
 * key.
 */
export function findMemberParameters(
  tokens: readonly Token[],
  name: string | symbol,
  isStatic: boolean,
): Parameter[] | undefined {
  if (tokens[0]?.text !== 'class') return undefined;
  const end = tokens.length - 1;
  // The `extends` expression may also contain braces. The class body is the pair that closes at the last token.
  let index = tokens.findIndex((token) => token.closeIndex === end) + 1;
  let found: Member | undefined;
  while (index < end) {
    const member = readMember(tokens, index, end);
    if (member === undefined) return undefined;
    // As in JavaScript, the last of several members with the same name wins.
    if (member.name === name && member.isStatic === isStatic) found = member;
    index = member.next;
  }

  return found?.parameters;
}

function readMember(tokens: readonly Token[], from: number, end: number): Member | undefined {
  let index = from;
  const modifiers = new Set<string>();
  for (; isModifier(tokens, index); index++) modifiers.add(tokens[index]?.text ?? '');
  const key = tokens[index];
  if (key === undefined) return undefined;
  const isStatic = modifiers.has('static');
  const nameless = { name: undefined, isStatic, parameters: undefined };
  if (key.text === ';') return { ...nameless, next: index + 1 };
  if (key.text === '{') return { ...nameless, next: key.closeIndex + 1 };
  if (key.kind === 'punctuator' && key.text !== '[') return undefined;

  const name = readMemberName(tokens, index);
  const afterName = key.closeIndex + 1;
  const next = tokens[afterName];

  if (next?.text === '(') {
    const body = tokens[next.closeIndex + 1];
    return body?.text === '{'
      ? { name, isStatic, parameters: readParameterList(tokens, afterName), next: body.closeIndex + 1 }
      : undefined;
  }

  if (next?.text !== '=') {
    const ended = next?.followsNewline === true || next?.text === ';' || afterName === end;
    return ended ? { ...nameless, next: afterName } : undefined;
  }

  const stop = findFieldEnd(tokens, afterName, end);
  return { name, isStatic, parameters: readParameters(tokens, afterName + 1, stop), next: stop };
}

/** Returns true for `*`, and for a keyword such as `static` or `async` unless it is the member's name. */
function isModifier(tokens: readonly Token[], index: number): boolean {
  const text = tokens[index]?.text ?? '';
  if (text === '*') return true;
  return MODIFIERS.has(text) && !TOKENS_AFTER_NAME.has(tokens[index + 1]?.text ?? '');
}

function readMemberName(tokens: readonly Token[], index: number): string | undefined {
  const key = tokens[index];
  // A computed name is only known if it is a single string literal, as in ['pay'](id) {}.
  const inside = key?.text === '[' && key.closeIndex === index + 2 ? tokens[index + 1] : undefined;
  const literal = inside?.kind === 'string' ? inside : key;
  if (literal?.kind === 'string') return literal.text.includes('\\') ? undefined : literal.text.slice(1, -1);
  return key?.kind === 'word' && !key.text.startsWith('#') ? key.text : undefined;
}

/** Returns the index after a field. A field ends at `;`, or at a new line that cannot continue its initializer. */
function findFieldEnd(tokens: readonly Token[], from: number, end: number): number {
  for (let index = from; index < end; index = (tokens[index]?.closeIndex ?? index) + 1) {
    const token = tokens[index];
    const previous = tokens[index - 1];
    if (token?.text === ';') return index + 1;
    const ended = previous?.endsOperand === true || previous?.text === '}';

    if (
      token?.followsNewline === true &&
      ended &&
      token.kind !== 'punctuator' &&
      !CONTINUATION_KEYWORDS.has(token.text)
    ) {
      return index;
    }
  }

  return end;
}
