import { type LockBackend, LockModule, memory } from 'nestjs-locked';
import { useApplications } from './fixtures.js';

const { startModule } = useApplications();

describe('imports that share only a named backend', () => {
  function startWithWaits(...waits: number[]): Promise<unknown> {
    const createBackend = (): LockBackend => memory({ singleProcess: true });
    const shared = createBackend();
    const imports = waits.map((wait) =>
      LockModule.forRoot({
        isGlobal: false,
        backends: { default: createBackend(), shared },
        presets: { pay: { wait } },
        strict: { allow: ['module-separate-memory'] },
      }),
    );
    return startModule({ imports });
  }

  it('start if a preset has the same values in both', async () => {
    await expect(startWithWaits(1, 1)).resolves.toBeDefined();
  });

  it('fail the startup if a preset has different values', async () => {
    await expect(startWithWaits(1, 2)).rejects.toThrow('Option `presets.pay` has different values');
  });
});
