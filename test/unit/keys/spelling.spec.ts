import { Locked } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { captureWarnings } from '../../support/capture-warnings.js';

const UUID = '6f9619ff-8b86-4011-b42d-00c04fc964ff';
const UPPER = UUID.toUpperCase();
const warnings = captureWarnings();

class Bank {
  @Locked(['account:<from>', 'account:<to>'])
  transfer(from: string, to: string): Promise<unknown> {
    return Promise.resolve([from, to]);
  }

  @Locked('account:<dto.id>')
  close(dto: { id: string }): Promise<unknown> {
    return Promise.resolve(dto);
  }

  @Locked('account:<id>')
  withdraw(id: number): Promise<unknown> {
    return Promise.resolve(id);
  }

  @Locked('account:<id>:<name>')
  rename(id: number, name: string | number, fee: number): Promise<unknown> {
    return Promise.resolve([id, name, fee]);
  }
}

describe('the spelling of an ID in a key', () => {
  it.each<[string, (bank: Bank) => Promise<unknown>, RegExp]>([
    [UPPER, (bank) => bank.transfer(UPPER, UPPER.replace('6', '7')), /Bank\.transfer, <from>.*unsafe.*toLowerCase/],
    [UUID.replace('f', 'F'), (bank) => bank.close({ id: UUID.replace('f', 'F') }), /Bank\.close, <dto\.id>/],
    ['01', (bank) => bank.withdraw('01' as never), /Bank\.withdraw, <id>.*unsafe.*ParseIntPipe/],
  ])('causes one warning for %s, and stays unchanged', async (id, call, message) => {
    const fake = provideFakeLocks();
    for (let i = 0; i < 2; i++) await call(bindLocks(new Bank(), fake));
    expect([fake.keys[0], warnings]).toEqual([`account:${id}`, [expect.stringMatching(message)]]);
  });

  it.each([UUID, 'ALICE', '01', '01ARZ3NDEKTSV4RRFFQ69G5FAV', 7])('causes no warning for the name %s', async (name) => {
    await bindLocks(new Bank()).rename(1, name, '5' as never);
    expect(warnings).toEqual([]);
  });
});
