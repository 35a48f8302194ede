// Mocks of one entry point, in the Jest of a new NestJS 11 application.
import 'reflect-metadata';
import { type currentLease, detached, type LockBackend, Locker, memory } from 'nestjs-locked';

it('passes a mock of nestjs-locked/core on to nestjs-locked', () => {
  jest.isolateModules(() => {
    jest.doMock('nestjs-locked/core', () => ({
      ...jest.requireActual<object>('nestjs-locked/core'),
      currentLease: () => 'mocked',
    }));
    const mocked = jest.requireActual<{ currentLease: typeof currentLease; detached: typeof detached }>(
      'nestjs-locked',
    );
    expect(mocked.currentLease()).toBe('mocked');
    expect(mocked.detached.name).toBe(detached.name);
  });
});

it('passes a mock of nestjs-locked/memory on to nestjs-locked', () => {
  jest.isolateModules(() => {
    jest.doMock('nestjs-locked/memory', () => ({ memory: () => 'mocked' }));
    expect(jest.requireActual<{ memory: typeof memory }>('nestjs-locked').memory()).toBe('mocked');
  });
});

it('lets a spy on a class see the calls that the library makes', async () => {
  const acquire = jest.spyOn(Object.getPrototypeOf(memory({ singleProcess: true })) as LockBackend, 'acquire');
  const locker = new Locker(memory({ singleProcess: true }));
  await locker.using('order:1', () => undefined);
  await locker.close();
  expect(acquire).toHaveBeenCalledTimes(1);
});
