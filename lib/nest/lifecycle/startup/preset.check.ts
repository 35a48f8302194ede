import type { Locker } from '../../../core/locker.js';
import { handlesEvents } from '../../metadata/handler.kind.js';
import type { LockedMember } from '../../metadata/lock.metadata.js';
import { createUnknownPresetError, findPreset } from '../../metadata/preset.table.js';
import type { StartupWarnings } from './startup.warnings.js';

/**
 * Checks the `preset` of a method at startup.
 *
 * @param lockers the method's Locker, or one of each LockModule if only a call can tell which of them applies
 * @throws LockOptionsError if none of them has the preset
 */
export function checkPreset(
  member: LockedMember,
  prototype: object,
  lockers: readonly (Locker | undefined)[],
  warnings: StartupWarnings,
): void {
  const { name, property, method, rule } = member;
  const { preset } = rule;
  // A LockService that is mocked or request-scoped has no Locker at startup.
  if (!preset || !lockers.every((locker) => locker !== undefined)) return;
  const withPreset = lockers.filter((locker) => findPreset(locker, preset.name));
  if (withPreset.length === 0) throw createUnknownPresetError(preset.name, name, lockers);
  // An event handler drops its event when `wait` runs out, which the author of a shared preset may not intend.
  const takesWait = !rule.job && withPreset.some((locker) => preset.getTimes(locker).wait !== undefined);
  if (takesWait && handlesEvents(method, property, prototype.constructor)) warnings.addPresetWait(name, preset.name);
}
