import { LockUsageError } from '../../core/contract/errors.js';

const LOCK_KEY_PARAMETERS = Symbol('nestjs-locked:lock-key-parameters');

/**
 * Gives a parameter a name for use in the key template of `@Locked`. Use it if the parameter is destructured, if the
 * code is minified, or if you want a different name in the template.
 *
 * ```ts
 * class PaymentsService {
 *   @Locked('order:<payment.orderId>')
 *   async pay(@LockKey('payment') { orderId }: Payment) {
 *     await updateTotal(orderId);
 *   }
 * }
 * ```
 *
 * @throws LockUsageError when the class is defined, if a method uses the name twice or the parameter belongs to a
 * constructor
 */
export function LockKey(name: string): ParameterDecorator {
  return (target, property, position) => {
    const positions = property === undefined ? undefined : getLockKeyParameters(target, property);

    if (property === undefined || positions?.has(name)) {
      throw new LockUsageError(
        property === undefined
          ? `@LockKey('${name}') cannot be used on a constructor parameter. Put it on a parameter of the @Locked method.`
          : `@LockKey('${name}') is used twice in the method ${String(property)}. Give each parameter a different name.`,
      );
    }

    Reflect.defineMetadata(LOCK_KEY_PARAMETERS, new Map(positions).set(name, position), target, property);
  };
}

/** Returns the position of each `@LockKey` parameter of a method, by name. */
export function getLockKeyParameters(target: object, property: string | symbol): ReadonlyMap<string, number> {
  return (
    (Reflect.getOwnMetadata(LOCK_KEY_PARAMETERS, target, property) as ReadonlyMap<string, number> | undefined) ??
    new Map()
  );
}
