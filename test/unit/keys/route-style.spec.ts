import 'reflect-metadata';
import { jest } from '@jest/globals';
import { Locked } from '../../../lib/index.js';
import { bindLocks, provideFakeLocks } from '../../../lib/testing/index.js';

let warnings: unknown[];
beforeEach(() => {
  warnings = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push((warning as Error).message));
});
afterEach(() => jest.restoreAllMocks());

function defineSeats(key: string | readonly string[]) {
  class Seats {
    @Locked(key)
    book(show: string, seat: string): Promise<string> {
      return Promise.resolve(show + seat);
    }
  }
  return new Seats();
}

describe('a parameter in route style', () => {
  it.each([['seat::seat'], ['seats/:seat'], [':seat'], ['show:<show>:seat::seat'], [['show:<show>', 'seat::seat']]])(
    'causes a warning in %j',
    (key) => {
      defineSeats(key);
      expect(warnings).toEqual([expect.stringMatching(/of Seats\.book has :seat, .* Write <seat> /)]);
    },
  );

  it('keeps its key', async () => {
    const fake = provideFakeLocks();
    await bindLocks(defineSeats('seat::seat'), fake).book('matinee', '12A');
    expect(fake.keys).toEqual(['seat::seat']);
  });

  it.each([
    'app::seats',
    'app::cleanup',
    'all:seat',
    '<show>:seat',
    '{bank}:seat',
    'app::seat:<seat>',
    'app::seat:<1>',
  ])('is not reported in %j', (key) => {
    defineSeats(key);
    expect(warnings).toEqual([]);
  });
});
