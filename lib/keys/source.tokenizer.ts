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

interface Bracket {
  readonly index: number;
  readonly text: string;
  /** Whether the closing bracket ends an operand. False for `if (…)` and `{…}`. */
  readonly endsOperand: boolean;
}

const WHITESPACE_OR_COMMENT = /\s+|\/\/.*/y;
const NEWLINE = /[\n\r\u2028\u2029]/;
/** Matches a number (including its dots), an identifier or a private name. */
const WORD = /\d[\w.]*|#?[\p{ID_Continue}\u200c-\u200d$\\]+/uy;
const PUNCTUATOR = /=>|\.{3}|\+\+|--|[^]/y;
const OPENING_BRACKETS: Readonly<Record<string, readonly string[]>> = { ')': ['('], ']': ['['], '}': ['{', '${'] };

/** Keywords that are followed by an expression, so a `/` after them starts a regular expression. */
const KEYWORDS_BEFORE_EXPRESSION = new Set(
  'await case default delete do else extends in instanceof new of return throw typeof void yield'.split(' '),
);
const CONTROL_KEYWORDS = new Set(['if', 'while', 'for', 'with']);

/**
 * Splits the source of a function or class into tokens, in one pass and in linear time.
 *
 * @returns `undefined` if the brackets are unbalanced, or a string, comment or regular expression is unterminated
 */
export function tokenize(source: string): readonly Token[] | undefined {
  return new Tokenizer(source).run();
}

class Tokenizer {
  private readonly tokens: Token[] = [];
  private readonly openBrackets: Bracket[] = [];
  private offset = 0;
  private followsNewline = false;

  constructor(private readonly source: string) {}

  run(): readonly Token[] | undefined {
    while (this.offset < this.source.length) this.step();
    // Unterminated input and mismatched brackets set `offset` to Infinity.
    return this.offset === this.source.length && this.openBrackets.length === 0 ? this.tokens : undefined;
  }

  private step(): void {
    if (this.openBrackets.at(-1)?.text === '`') this.readTemplate();
    else if (!this.skipWhitespaceOrComment() && !this.readWord())
      this.readStringOrPunctuator(this.source[this.offset] ?? '');
  }

  private skipWhitespaceOrComment(): boolean {
    const { source, offset } = this;
    const end = source.startsWith('/*', offset)
      ? this.findEnd('*/', offset + 2)
      : offset + this.match(WHITESPACE_OR_COMMENT).length;
    if (end === offset) return false;
    this.followsNewline ||= NEWLINE.test(source.slice(offset, end));
    this.offset = end;
    return true;
  }

  private readWord(): boolean {
    const word = this.match(WORD);
    if (word === '') return false;
    this.push('word', this.offset + word.length, this.lookBehind(1) === '.' || !KEYWORDS_BEFORE_EXPRESSION.has(word));
    return true;
  }

  private readStringOrPunctuator(char: string): void {
    if (char === "'" || char === '"') this.push('string', this.findStringEnd(char), true);
    else if (char === '/' && this.tokens.at(-1)?.endsOperand !== true)
      this.push('punctuator', this.findRegExpEnd(), true);
    else if (char === '(') this.openBracket(char, !this.followsControlKeyword());
    // Assume that `/` after `}` starts a regular expression. Real code does not divide an object or a function.
    else if (char === '{') this.openBracket(char, false);
    else if (char === '[' || char === '`') this.openBracket(char, true);
    else if (char in OPENING_BRACKETS) this.end(char);
    else {
      const punctuator = this.match(PUNCTUATOR);
      this.push('punctuator', this.offset + punctuator.length, punctuator === '++' || punctuator === '--');
    }
  }

  /** Skips the text of a template literal up to its end or the next `${`. The text itself produces no token. */
  private readTemplate(): void {
    while (this.offset < this.source.length) {
      if (this.source[this.offset] === '`') {
        this.end('`');
        return;
      }
      if (this.source.startsWith('${', this.offset)) {
        this.openBracket('${', false);
        return;
      }
      this.offset += this.source[this.offset] === '\\' ? 2 : 1;
    }
  }

  private openBracket(text: string, endsOperand: boolean): void {
    this.openBrackets.push({ index: this.tokens.length, text, endsOperand });
    this.push('punctuator', this.offset + text.length, false);
  }

  private end(text: string): void {
    const bracket = this.openBrackets.pop();
    const opening = this.tokens[bracket?.index ?? -1];
    if (bracket === undefined || opening === undefined || !(OPENING_BRACKETS[text] ?? [text]).includes(bracket.text)) {
      this.offset = Infinity;
      return;
    }
    opening.closeIndex = this.tokens.length;
    this.push('punctuator', this.offset + text.length, bracket.endsOperand);
  }

  private push(kind: Token['kind'], end: number, endsOperand: boolean): void {
    const { source, offset, followsNewline, tokens } = this;
    tokens.push({
      kind,
      text: source.slice(offset, end),
      endsOperand,
      followsNewline,
      closeIndex: tokens.length,
    });
    this.offset = end;
    this.followsNewline = false;
  }

  /**
   * Returns whether the current `(` belongs to a statement such as `if` or `for`, and not to a method with that name.
   */
  private followsControlKeyword(): boolean {
    const isForAwait = this.lookBehind(1) === 'await' && this.lookBehind(2) === 'for';
    const word = isForAwait ? 2 : 1;
    return CONTROL_KEYWORDS.has(this.lookBehind(word)) && this.lookBehind(word + 1) !== '.';
  }

  private lookBehind(distance: number): string {
    return this.tokens.at(-distance)?.text ?? '';
  }

  private match(pattern: RegExp): string {
    pattern.lastIndex = this.offset;
    return pattern.exec(this.source)?.[0] ?? '';
  }

  private findEnd(text: string, from: number): number {
    const index = this.source.indexOf(text, from);
    return index === -1 ? Infinity : index + text.length;
  }

  private findStringEnd(quote: string): number {
    for (let offset = this.offset + 1; offset < this.source.length; offset++) {
      if (this.source[offset] === '\\') offset++;
      else if (this.source[offset] === quote) return offset + 1;
    }
    return Infinity;
  }

  private findRegExpEnd(): number {
    let inClass = false;
    for (let offset = this.offset + 1; offset < this.source.length; offset++) {
      const char = this.source[offset] ?? '';
      if (char === '\\') offset++;
      else if (char === '[') inClass = true;
      else if (char === ']') inClass = false;
      else if (char === '/' && !inClass) return offset + 1;
      // A regular expression cannot span lines, so an earlier token was misread.
      else if (NEWLINE.test(char)) return Infinity;
    }
    return Infinity;
  }
}
