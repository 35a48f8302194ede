import type { Token } from './source.tokenizer.js';

export interface Parameter {
  /** `undefined` for a destructured parameter. */
  readonly name: string | undefined;
  readonly rest: boolean;
  /** The words in the pattern of a destructured parameter. */
  readonly words?: readonly string[];
  /** Whether the whole parameter has a default value. */
  readonly hasDefault: boolean;
  /** The words in the pattern that have a default value of their own. */
  readonly wordsWithDefault?: readonly string[];
}

/**
 * Reads the parameters of the function, arrow function or method that starts at token index `from`. Recognises forms
 * such as `async *pay(id) {`, `['pay'](id) {`, `function (id) {`, `async (id) =>` and `id =>`. Returns `undefined` for
 * anything else.
 */
export function readParameters(tokens: readonly Token[], from = 0, to = tokens.length): Parameter[] | undefined {
  for (let index = from; index < to; index++) {
    const token = tokens[index];
    const text = token?.text;
    if (text === '=>' && index > from) return [readParameter(tokens, index - 1)];
    if (token === undefined) return undefined;

    if (text === '(') {
      const after = tokens[token.closeIndex + 1]?.text;
      return after === '=>' || after === '{' ? readParameterList(tokens, index) : undefined;
    }

    if (text === '[') index = token.closeIndex;
    else if (token.kind === 'punctuator' && text !== '*') return undefined;
  }

  return undefined;
}

/** Reads the parameter list whose opening parenthesis is at `openIndex`. */
export function readParameterList(tokens: readonly Token[], openIndex: number): Parameter[] {
  const end = tokens[openIndex]?.closeIndex ?? openIndex;
  const parameters: Parameter[] = [];

  for (let index = openIndex + 1; index < end; index++) {
    parameters.push(readParameter(tokens, index));
    while (index < end && tokens[index]?.text !== ',') index = (tokens[index]?.closeIndex ?? index) + 1;
  }

  return parameters;
}

function readParameter(tokens: readonly Token[], index: number): Parameter {
  const rest = tokens[index]?.text === '...';
  const start = rest ? index + 1 : index;
  const token = tokens[start];
  const hasDefault = tokens[(token?.closeIndex ?? start) + 1]?.text === '=';
  if (token?.kind === 'word') return { name: token.text, rest, hasDefault };

  const pattern = tokens.slice(start, token?.closeIndex);
  const words = pattern.filter(({ kind }) => kind === 'word').map(({ text }) => text);
  const wordsWithDefault = pattern.filter((_, at) => pattern[at + 1]?.text === '=').map(({ text }) => text);
  return { name: undefined, rest, words, hasDefault, wordsWithDefault };
}
