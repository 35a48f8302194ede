import { runAsSeparateCaller } from '../../../lib/core/lease/lease-scope.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Fixture } from '../../support/core/fixture.js';

describe("listeners that join their publishers' leases through using()", () => {
  const warnings = captureWarnings();

  it('are logged once for each listener and each kind of key', async () => {
    const { locker } = new Fixture();
    const publish = (key: string, listener: () => string): Promise<string> =>
      locker.using(key, () => runAsSeparateCaller(() => locker.using(key, { wait: 0 }, listener)));
    const [ship, bill] = [() => 'shipped', () => 'billed'];
    await publish('order:1', ship);
    await publish('order:2', ship);
    await publish('order:3', bill);
    await publish('parcel:1', ship);
    expect(warnings.map((warning) => /"(.*?)"/.exec(warning)?.[1])).toEqual(['order:1', 'order:3', 'parcel:1']);
  });
});
