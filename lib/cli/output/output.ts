import { styleText } from 'node:util';
import { escapeInvisible } from '../../core/util/record-text.js';
import { wrapText } from './text-width.js';

export type Style = 'bold' | 'dim' | 'red' | 'yellow' | 'green';
export type Text = string | { readonly style: Style; readonly text: string };

/** The members of `process.stdout` that are used. Only a terminal has `columns` and `hasColors`. */
export interface OutputStream {
  readonly columns?: number;
  hasColors?(): boolean;
  write(text: string, callback?: () => void): unknown;
  on(event: 'error', listener: (error: NodeJS.ErrnoException) => void): unknown;
}

/** Longer lines of prose are hard to read. */
const MAX_PROSE_WIDTH = 100;

export function styled(style: Style, text: string): Text {
  return { style, text };
}

/** Returns the characters that a text will show. */
export function toPlainText(text: Text): string {
  return escapeInvisible(typeof text === 'string' ? text : text.text);
}

/**
 * Writes to stdout or stderr. Keys, host names and reasons come from other processes, so every method escapes control
 * characters. Only a {@link Style} produces an escape sequence.
 */
export class Output {
  #deferred: string[] | undefined;

  constructor(private readonly stream: OutputStream) {
    // The reader may be gone, as with `| head` or a closed terminal. That must not interrupt a release.
    stream.on('error', (error) => {
      if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
    });
  }

  /** The width of the terminal. A pipe or a file has no limit. */
  get width(): number {
    return this.stream.columns || Infinity;
  }

  get proseWidth(): number {
    return this.width === Infinity ? Infinity : Math.min(this.width, MAX_PROSE_WIDTH);
  }

  line(...parts: readonly Text[]): void {
    this.#write(`${parts.map((part) => this.#render(part)).join('')}\n`);
  }

  heading(text: string, style: Style = 'bold'): void {
    this.line();
    this.line(styled(style, text));
  }

  paragraph(text: string, style?: Style): void {
    for (const line of wrapText(escapeInvisible(text), this.proseWidth)) this.line(style ? styled(style, line) : line);
  }

  warn(message: string): void {
    this.paragraph(`Warning: ${message}`, 'yellow');
  }

  error(message: string): void {
    this.paragraph(`Error: ${message}`, 'red');
  }

  /** Missing values are written as `null`, so that every object of a kind has the same fields. */
  json(value: object): void {
    const text = JSON.stringify(value, (_name, field: unknown) => field ?? null, 2);
    for (const line of text.split('\n')) this.line(line);
  }

  /** Keeps all output back until `work` has settled. A write blocks the event loop if the reader does not keep up. */
  async deferDuring<T>(work: () => Promise<T>): Promise<T> {
    const deferred: string[] = (this.#deferred = []);

    try {
      return await work();
    } finally {
      this.#deferred = undefined;
      for (const text of deferred) this.#write(text);
    }
  }

  /** Resolves when everything has been handed to the operating system. */
  flush(): Promise<void> {
    return new Promise((resolve) => this.stream.write('', () => resolve()));
  }

  #write(text: string): void {
    if (this.#deferred) this.#deferred.push(text);
    else this.stream.write(text);
  }

  #render(text: Text): string {
    const plain = toPlainText(text);
    if (typeof text === 'string' || this.stream.hasColors?.() !== true) return plain;
    return styleText(text.style, plain, { validateStream: false });
  }
}
