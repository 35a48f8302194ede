import { parseString } from '../../core/contract/option-checks.js';
import type { Locker } from '../../core/locker.js';
import type { PresetTimes } from './preset.parser.js';
import { createUnknownPresetError, findPreset } from './preset.table.js';

/** The `preset` option of one decorator. Its values depend on the Locker, because applications can share a class. */
export class PresetRule {
  readonly name: string;

  /**
   * @param method the decorated method or class, for messages
   * @param ownTimes the options of the decorator
   * @throws LockOptionsError if the name is not a string
   */
  constructor(
    name: unknown,
    private readonly method: string,
    private readonly ownTimes: PresetTimes,
  ) {
    this.name = parseString('preset', name);
  }

  /**
   * Returns the values that the decorator takes from the preset: those that it does not set itself.
   *
   * @throws LockOptionsError if the Locker has no such preset
   */
  getTimes(locker: Locker): PresetTimes {
    const preset = findPreset(locker, this.name);
    if (!preset) throw createUnknownPresetError(this.name, this.method, [locker]);
    const taken = Object.entries(preset).filter(([option]) => this.ownTimes[option as keyof PresetTimes] === undefined);
    return Object.fromEntries(taken);
  }
}
