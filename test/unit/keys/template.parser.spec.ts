import { describe, expect, it } from '@jest/globals';
import { LockKeyError } from '../../../lib/core/contract/errors.js';
import { parseTemplate } from '../../../lib/keys/template.parser.js';

const createError = (problem: string): LockKeyError => new LockKeyError(problem);
const parse = (template: string): ReturnType<typeof parseTemplate> => parseTemplate(template, createError);

describe('parseTemplate', () => {
  it('parses alternating literals and placeholders', () => {
    expect(parse('order:<id>:<dto.items.0>!')).toEqual({
      literals: ['order:', ':', '!'],
      placeholders: [
        { text: '<id>', name: 'id', path: [] },
        { text: '<dto.items.0>', name: 'dto', path: ['items', '0'] },
      ],
    });
  });

  it('accepts a template with no placeholder, or with only a placeholder', () => {
    expect(parse('cron:settle')).toEqual({ literals: ['cron:settle'], placeholders: [] });
    expect(parse('<0>').literals).toEqual(['', '']);
  });

  it.each([
    ['', /is empty/],
    ['order:<id', /`<` without a matching `>`/],
    ['order:${id}', /`\$\{`, which is not interpolated in a quoted string\. Write <name>/],
    ['order:<a<b>', /`<` without a matching `>`/],
    ['order:id>', /`>` without a matching `<`/],
    ['order:<a>>', /`>` without a matching `<`/],
    ['order:<>', /malformed placeholder <>/],
    ['order:< id>', /malformed/],
    ['order:<a b>', /malformed/],
    ['order:<.id>', /malformed/],
    ['order:<dto.>', /malformed/],
    ['order:<dto..id>', /malformed/],
    ['order:<dto.__proto__>', /reads `__proto__` in <dto.__proto__>/],
    ['order:<dto.constructor.name>', /reads `constructor`/],
    ['order:<dto.a.prototype>', /reads `prototype`/],
    ['order:\n<id>', /control character/],
    ['order:\u0085<id>', /control character/],
    ['order:\ud800<id>', /surrogate/],
  ])('rejects %j', (template, message) => {
    expect(() => parse(template)).toThrow(LockKeyError);
    expect(() => parse(template)).toThrow(message);
  });

  it('allows a forbidden property name as the parameter name', () => {
    expect(parse('race:<constructor>').placeholders[0]?.name).toBe('constructor');
  });
});
