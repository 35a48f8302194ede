import * as typeorm from 'typeorm';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { deposit, useApplication } from './application.fixture.js';
import { openTypeOrm, type Transaction } from './clients.fixture.js';

const bank = useBank('postgres');

describe.each<[string, string, (app: ReturnType<typeof useApplication>, tx: Transaction) => Promise<unknown>]>([
  ['NESTJS_LOCKED_MODULE', 'Teller.locked read and then wrote', (app, tx) => app.teller.locked(() => deposit(tx))],
  ['NESTJS_LOCKED_JOB', 'A task wrote', (app, tx) => app.locks.once('seed', () => deposit(tx))],
])('the warning %s %s', (code, text, mistake) => {
  const app = useApplication(() => openTypeOrm(typeorm, 'postgres', bank.url));
  const warnings = captureWarnings();

  it('appears once without `strict`', async () => {
    for (let i = 0; i < 2; i++) {
      await app.restart({ strict: false });
      await app.client.transaction((tx) => mistake(app, tx));
    }

    expect(warnings).toEqual([expect.stringContaining(`${code} ${text}`)]);
  });

  it('appears for an event handler', async () => {
    await app.client.transaction((tx) => app.events.emitAsync('work', () => mistake(app, tx)));
    expect(warnings).toEqual([expect.stringContaining(`NESTJS_LOCKED_MODULE ${text}`)]);
  });
});

describe('a call that cannot join', () => {
  const app = useApplication(() => openTypeOrm(typeorm, 'postgres', bank.url), true);
  const warnings = captureWarnings();

  it('causes one warning without `strict`', async () => {
    await app.restart({ strict: false });
    const audit = () => app.fencedTeller.onAudit(() => Promise.resolve()).catch(String);
    await app.fencedTeller.fenced(() => audit().then(audit));
    expect(warnings).toEqual([expect.stringContaining('FencedTeller.fenced made a call that was refused')]);
  });
});
