import type { LockKeyError } from '../core/contract/errors.js';
import { INVALID_KEY_CHARACTER } from '../core/keys/part.encoder.js';

/** A placeholder in a key template. For `<dto.orderId>`, `name` is `dto` and `path` is `['orderId']`. */
export interface Placeholder {
  readonly text: string;
  readonly name: string;
  readonly path: readonly string[];
}

/** Literals and placeholders alternate. A template starts and ends with a literal, which may be empty. */
interface Template {
  readonly literals: readonly string[];
  readonly placeholders: readonly Placeholder[];
}

const SEGMENT = /^[^\s.]+$/;
const FORBIDDEN_PROPERTIES = new Set(['__proto__', 'constructor', 'prototype']);
/** The `?` or `!` of `user?.id`, `items?.[0]` or `user!.id`. */
const OPERATOR = /[?!](?=[.[]|$)/g;
/** `[0]` or `['id']`, with the dot that remains of a `?.` before it. */
const BRACKETS = /\.?\[(?:(\d+)|(['"])([^.'"]+)\2)\]/g;

/**
 * Parses a key template. If it is malformed, throws the error that `createError` builds from the problem description.
 */
export function parseTemplate(template: string, createError: (problem: string) => LockKeyError): Template {
  if (template === '') throw createError('is empty. Name the resource to lock, for example `order:<id>`.');

  if (INVALID_KEY_CHARACTER.test(template)) {
    throw createError('contains a control character or an unpaired surrogate. Remove it.');
  }

  if (template.includes('${')) {
    throw createError(
      "has `${`, which is not interpolated in a quoted string. Write <name> to insert a parameter's value.",
    );
  }

  // The capture group puts literals at even indexes and placeholder contents at odd indexes.
  const pieces = template.split(/<([^<>]*)>/);
  const literals = pieces.filter((_, index) => index % 2 === 0);
  const placeholders = pieces.filter((_, index) => index % 2 === 1).map((text) => parsePlaceholder(text, createError));

  if (literals.some((literal) => literal.includes('<'))) {
    throw createError('has a `<` without a matching `>`. Write placeholders as <name>.');
  }

  // With a forgotten `<`, the key would be constant and all calls would share one lock.
  if (literals.some((literal) => literal.includes('>'))) {
    throw createError('has a `>` without a matching `<`. Write placeholders as <name>.');
  }

  return { literals, placeholders };
}

function parsePlaceholder(content: string, createError: (problem: string) => LockKeyError): Placeholder {
  const text = `<${content}>`;
  const [name = '', ...path] = content.split('.');

  if (![name, ...path].every((segment) => SEGMENT.test(segment))) {
    throw createError(`has the malformed placeholder ${text}. Write <name>, <name.path.to> or <0.path>.`);
  }

  const forbidden = path.find((segment) => FORBIDDEN_PROPERTIES.has(segment));

  if (forbidden !== undefined) {
    throw createError(`reads \`${forbidden}\` in ${text}, which is not allowed. Use a data property instead.`);
  }

  return { text, name, path };
}

export function formatPlaceholder(name: string, path: readonly string[]): string {
  return `<${[name, ...path].join('.')}>`;
}

/**
 * Rewrites a placeholder that looks like a JavaScript expression, such as `<body.items[0]?.id>`, as `<body.items.0.id>`.
 * This is only for error messages, because a query string or a form can really have a property named `items[0]`.
 *
 * @returns `undefined` if it is no such expression, or if dots cannot express it
 */
export function rewriteExpression({ text }: Placeholder): Placeholder | undefined {
  const content = text.slice(1, -1).replace(OPERATOR, '').replace(BRACKETS, '.$1$3');
  if (`<${content}>` === text || content.includes('[')) return undefined;

  const [name = '', ...path] = content.split('.');
  return { text: `<${content}>`, name, path };
}
