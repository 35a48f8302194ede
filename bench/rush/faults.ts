import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TcpProxy } from '../../test/support/proxy/tcp-proxy.js';
import type { Toxic } from '../../test/support/proxy/toxic.js';
import { blackhole, timeout } from '../../test/support/proxy/toxics.js';

/** What happens to a process, from its first request for a key. */
export interface Fault {
  readonly description: string;
  inject(child: ChildProcess, proxy: TcpProxy): Promise<void>;
}

/** Imitates the CPU limit of a container, which has the same period. */
export const QUARTER_CORE: Fault = {
  description: 'the process is stopped for 75 of every 100 ms',
  async inject(child) {
    while (child.connected) {
      child.kill('SIGSTOP');
      await sleep(75);
      child.kill('SIGCONT');
      await sleep(25);
    }
  },
};

export const CUT = createCut(blackhole(), 'the traffic arrives, as if TCP had sent it again');
export const CUT_AND_CLOSE = createCut(timeout({ ms: 0 }), 'the connections close');

function createCut(toxic: Toxic, ending: string): Fault {
  return {
    description: `nothing passes from second 8 to 11, and then ${ending}`,
    async inject(_, proxy) {
      await sleep(8_000);
      const cut = proxy.add(toxic);
      await sleep(3_000);
      cut.remove();
    },
  };
}
