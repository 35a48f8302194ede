import { describe, expect, it } from '@jest/globals';
import { LockKeyError } from '../../../lib/core/contract/errors.js';
import { compileKey, type DecoratedMethod } from '../../../lib/keys/index.js';
import { evaluate, evaluateClass, type Method } from './evaluate.js';

/** Compiles `template` for `Seats.book(parameters)` and returns the message of the resulting error. */
function getMessage(template: string, parameters: string, overrides: Partial<DecoratedMethod> = {}): string {
  const target = evaluateClass(`class Seats { book(${parameters}) {} }`).prototype as { book: Method };
  try {
    compileKey(template, { target, property: 'book', method: target.book, lockKeyPositions: new Map(), ...overrides });
  } catch (error) {
    if (error instanceof LockKeyError) return error.message;
    throw error;
  }
  throw new Error(`${template} compiled without an error`);
}

describe('the error for a placeholder that matches no parameter', () => {
  it('lists the parameters and suggests a similar one, without workarounds', () => {
    expect(getMessage('seat:<seatId>', 'user, seat')).toBe(
      'Key template "seat:<seatId>" of Seats.book has <seatId>, but the parameters are (user, seat). Did you mean `<seat>`?',
    );
  });

  it.each([
    ['<seat>', 'user, seatId', '<seatId>'],
    ['<seat_id>', 'user, seatId', '<seatId>'],
    ['<seatid>', 'user, seatId', '<seatId>'],
    ['<saet>', 'user, seat', '<seat>'],
    ['<seats>', 'user, seat', '<seat>'],
    ['<seatId>', 'id, seat', '<seat>'],
    ['<seatDto.row>', 'user, seat', '<seat.row>'],
    ['<seat>', 'user, ...seats', '<seats.0>'],
    ['<seat.1>', 'user, ...seats', '<seats.1>'],
    ['<ticket>', 'seat', '<seat>'],
    ['<ticket>', 'id', '<id>'],
    ['<seat?.row?.id>', 'user, seat', '<seat.row.id>'],
    ['<seats[0].row>', 'user, seats', '<seats.0.row>'],
    ['<seats[1]>', 'user, ...seats', '<seats.1>'],
  ])('for %s and (%s) suggests %s', (template, parameters, suggestion) => {
    expect(getMessage(template, parameters)).toContain(`(${parameters}). Did you mean \`${suggestion}\`?`);
  });

  it.each(['user, row', 'user, provider', 'to, from', '_, user'])(
    'suggests no unrelated name of (%s)',
    (parameters) => {
      expect(getMessage('<id>', parameters)).toContain(`(${parameters}). Use one of these names.`);
    },
  );

  it('lists and suggests @LockKey names', () => {
    expect(getMessage('<seatId>', 'user, place', { lockKeyPositions: new Map([['seat', 1]]) })).toMatch(
      /\(user, place\) and the @LockKey names are \(seat\)\. Did you mean `<seat>`\?$/,
    );
  });

  it.each(['e', 'e, t'])('mentions minification for (%s) instead of suggesting a minified name', (parameters) => {
    expect(getMessage('<seat.row>', parameters)).toContain(
      `(${parameters}). The code appears to be minified, which renames parameters. ` +
        "Mark the parameter with @LockKey('seat'), or use its position, such as <0.row>.",
    );
  });

  it('does not mention minification if the placeholder is a single character too', () => {
    expect(getMessage('<y>', 'x')).toMatch(/\(x\)\. Did you mean `<x>`\?$/);
  });

  it.each(['<row>', '<seat.row>'])('explains how to replace %s for a destructured parameter', (template) => {
    expect(getMessage(template, 'user, { row }')).toContain(
      '(user, {}). A destructured parameter has no name. Use its position, such as <1.row>, or name it with @LockKey().',
    );
  });

  it('mentions other decorators only if the class source does not show the method', () => {
    const method = evaluate('function (context, next) {}');
    expect(getMessage('<seatId>', 'seat', { method })).toMatch(/\(seat\)\. Did you mean `<seat>`\?$/);
    expect(getMessage('<seatId>', 'seat', { method, property: 'inherited' })).toContain(
      "(context, next). Another decorator may be hiding the real parameters. Mark the parameter with @LockKey('seatId')",
    );
  });

  it.each(['id', '', 'e, t', '{ id }'])('points from <this.tenant.id> to a key function for (%s)', (parameters) => {
    expect(getMessage('<this.tenant.id>', parameters)).toBe(
      'Key template "<this.tenant.id>" of Seats.book has <this.tenant.id>, but a placeholder can only read a parameter. ' +
        'To read the instance, use a key function that is not an arrow function, such as: ' +
        'function (this: Service, id: string) { return formatKey`order:${this.tenant.id}:${id}`; }',
    );
  });

  it.each([
    ['<this>', '${this.id}'],
    ['<this.tenants.0>', '${this.tenants[0]}'],
  ])('for %s suggests a key function with %s', (template, value) => {
    expect(getMessage(template, 'id')).toContain(value);
  });

  it('reports a method without parameters', () => {
    expect(getMessage('<seat>', '')).toContain('has no parameters. Add the parameter, or remove the placeholder.');
  });
});
