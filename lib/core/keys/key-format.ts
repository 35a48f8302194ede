import { createPartEncoder } from './part.encoder.js';

/** Bounds the memory of a program that creates templates at run time. */
const MAX_USED_FORMATS = 1_000;
/**
 * The formats that have built a key, for `escaping-check.ts`. Process-wide, because a key is built without a Locker.
 */
const usedFormats = new Map<string, KeyFormat>();

/** The fixed text of a key template or of a `formatKey` literal, between which the escaped values go. */
export class KeyFormat {
  readonly #encode: (part: string) => string;
  #pattern: RegExp | undefined;
  #isUsed = false;

  constructor(
    private readonly literals: readonly string[],
    createError: (problem: string) => Error,
  ) {
    this.#encode = createPartEncoder(literals, createError);
  }

  /** Returns the formats with placeholders that have built a key in this process. */
  static listUsed(): Iterable<KeyFormat> {
    return usedFormats.values();
  }

  build(parts: readonly string[]): string {
    if (!this.#isUsed && parts.length > 0) {
      this.#isUsed = true;
      if (usedFormats.size < MAX_USED_FORMATS) usedFormats.set(this.literals.join('\0'), this);
    }

    return this.#join(parts, this.#encode);
  }

  /** Returns `key` as plain interpolation would have built it, or `undefined` if this format cannot build `key`. */
  unescape(key: string): string | undefined {
    this.#pattern ??= this.#createPattern();
    const parts = this.#pattern.exec(key)?.slice(1).map(decode);
    return parts && this.#join(parts, this.#encode) === key ? this.#join(parts, String) : undefined;
  }

  toString(): string {
    return this.literals.join('${…}');
  }

  #join(parts: readonly string[], convert: (part: string) => string): string {
    return parts.reduce((key, part, i) => key + convert(part) + (this.literals[i + 1] ?? ''), this.literals[0] ?? '');
  }

  /** A value cannot contain the delimiter that follows it, so there is one way to match, and little backtracking. */
  #createPattern(): RegExp {
    const delimiters = Array.from(this.literals.join('')).filter((char) => char !== '%' && this.#encode(char) !== char);
    const part = `([^${toPattern(delimiters.join(''))}]+)`;
    return new RegExp(`^${this.literals.map(toPattern).join(part)}$`, 'u');
  }
}

function toPattern(text: string): string {
  return Array.from(text, (char) => `\\u{${char.codePointAt(0)?.toString(16) ?? ''}}`).join('');
}

/** Unlike `decodeURIComponent`, it accepts any text. */
function decode(part: string): string {
  return part.replaceAll(/(?:%[\dA-F]{2})+/g, (bytes) => Buffer.from(bytes.replaceAll('%', ''), 'hex').toString());
}
