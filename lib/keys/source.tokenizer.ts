// A key template such as `order:<id>` names a parameter, and only the source text of a method has those names. This
// file turns that text into the tokens that parameter.reader.ts and class.reader.ts read.

import { tokenizer, type TokenType, tokTypes } from 'acorn';

/**
 * A JavaScript token. Identifiers, keywords and numbers are words. Brackets, operators and regular expressions are
 * punctuators.
 */
export interface Token {
  readonly kind: 'word' | 'string' | 'punctuator';
  readonly text: string;
  /**
   * Whether this token ends an operand. If so, a following `/` is a division. Otherwise it starts a regular expression.
   */
  readonly endsOperand: boolean;
  /** Whether there is a line break between the previous token and this one. */
  readonly followsNewline: boolean;
  /** For an opening bracket or backtick, the index of the matching closing token. Otherwise the token's own index. */
  closeIndex: number;
}

/** Acorn's tokenizer, with the members that its plugins use. */
interface Lexer extends ReturnType<typeof tokenizer> {
  readonly type: TokenType;
  exprAllowed: boolean;
  updateContext: (previous: TokenType) => void;
}

const NEWLINE = /[\n\r\u2028\u2029]/;
const CLOSING_BRACKETS = new Map(Object.entries({ '(': ')', '[': ']', '{': '}', '${': '}', '`': '`' }));
const WORDS = new Set([tokTypes.name, tokTypes.privateId, tokTypes.num]);
const TEMPLATE_BOUNDARIES = new Set([tokTypes.backQuote, tokTypes.dollarBraceL, tokTypes.braceL, tokTypes.braceR]);
/** Keywords that are followed by an expression, so a `/` after them starts a regular expression. */
const KEYWORDS_BEFORE_EXPRESSION = new Set(
  'await case default delete do else extends in instanceof new of return throw typeof void yield'.split(' '),
);
const CONTROL_KEYWORDS = new Set(['if', 'while', 'for', 'with']);

/**
 * Splits the source of a function or class into tokens. Acorn's parser is not used, because it refuses the whole class
 * for syntax that it does not know, such as `accessor`.
 *
 * @returns `undefined` if the brackets are unbalanced, or a token is invalid
 */
export function tokenize(source: string): readonly Token[] | undefined {
  try {
    return readTokens(source);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function readTokens(source: string): Token[] | undefined {
  const lexer = createLexer(source);
  const tokens: Token[] = [];
  const unclosed: Token[] = [];
  let previousEnd = 0;
  for (const { type, start, end } of lexer) {
    if (type === tokTypes.template || type === tokTypes.invalidTemplate) continue;
    const text = source.slice(start, end);
    const opening = CLOSING_BRACKETS.get(unclosed.at(-1)?.text ?? '') === text ? unclosed.pop() : undefined;
    if (!opening && [')', ']', '}'].includes(text)) return undefined;
    const isWord = WORDS.has(type) || type.keyword !== undefined;
    const kind = isWord ? 'word' : type === tokTypes.string ? 'string' : 'punctuator';
    let endsOperand = kind === 'string' || type === tokTypes.regexp || type === tokTypes.incDec;
    if (isWord) endsOperand = isProperty(tokens, tokens.length) || !KEYWORDS_BEFORE_EXPRESSION.has(text);

    if (opening) {
      // Assume that `/` after `}` starts a regular expression. Real code does not divide an object or a function.
      endsOperand = text !== '}' && !(text === ')' && followsControlKeyword(tokens, opening.closeIndex));
      opening.closeIndex = tokens.length;
    }

    const followsNewline = NEWLINE.test(source.slice(previousEnd, start));
    const token: Token = { kind, text, endsOperand, followsNewline, closeIndex: tokens.length };
    tokens.push(token);
    if (!opening && CLOSING_BRACKETS.has(text)) unclosed.push(token);
    lexer.exprAllowed = !endsOperand;
    previousEnd = end;
  }

  return unclosed.length === 0 ? tokens : undefined;
}

/**
 * Without its parser, Acorn guesses the context of a token, and misreads code such as `await /a/` or `${a?.class}`. It
 * therefore only tracks template literals here, and the caller tells it where a regular expression can start.
 */
function createLexer(source: string): Lexer {
  const lexer = tokenizer(source, { ecmaVersion: 'latest' }) as Lexer;
  const { updateContext } = lexer;

  lexer.updateContext = (previous) => {
    if (TEMPLATE_BOUNDARIES.has(lexer.type)) updateContext.call(lexer, previous);
  };

  return lexer;
}

/** Whether the `(` at `index` belongs to a statement such as `if` or `for`, and not to a method with that name. */
function followsControlKeyword(tokens: readonly Token[], index: number): boolean {
  const isForAwait = tokens[index - 1]?.text === 'await' && tokens[index - 2]?.text === 'for';
  const keywordIndex = index - (isForAwait ? 2 : 1);
  return CONTROL_KEYWORDS.has(tokens[keywordIndex]?.text ?? '') && !isProperty(tokens, keywordIndex);
}

function isProperty(tokens: readonly Token[], index: number): boolean {
  return ['.', '?.'].includes(tokens[index - 1]?.text ?? '');
}
