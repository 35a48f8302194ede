import { countedAnew, type Excuse, forgottenLease } from '../checker/excuses.js';
import { type Fault, type Rig, withServer, withTrouble } from './fault.js';

const trouble = (
  id: string,
  name: string,
  what: string,
  lasting: readonly [number, number] = [0.5, 2],
  excuse?: Excuse,
): Fault => ({
  ...{ id, name, what, applies: withTrouble(id), ...(excuse && { excuses: () => excuse }) },
  async bout({ store, leases }: Rig) {
    const { struck, undo } = await store.trouble(id);
    await leases(...lasting);
    await undo();
    return struck;
  },
});

/** What happens to stores. */
export const serverFaults: readonly Fault[] = [
  {
    id: 'F40',
    name: 'restart',
    what: 'the server is killed and restarts with its data',
    applies: withServer,
    async bout({ store: { server }, leases }) {
      await server!.kill();
      await leases(0, 1);
      await server!.restart('kept');
      await leases(1, 3);
      return 1;
    },
  },
  {
    id: 'F41',
    name: 'amnesia',
    what: 'the server is killed and restarts without its data',
    applies: withServer,
    async bout({ store, leases }) {
      await store.server!.restart('lost');
      await store.prepare();
      await leases(2, 4);
      return 1;
    },
    // Leases that a server has forgotten are granted again. Sessions that it has forgotten are told at once, but its
    // transaction ids, which are the tokens there, begin anew, and may come twice.
    excuses: ({ name }) => (name === 'zookeeper' ? countedAnew : forgottenLease),
  },
  {
    id: 'F42',
    name: 'frozen-server',
    what: 'the server is paused (SIGSTOP) for up to 2.5 leases',
    applies: withServer,
    async bout({ store: { server }, leases }) {
      server!.signal('SIGSTOP');
      await leases(0.5, 2.5);
      server!.signal('SIGCONT');
      await leases(1, 2);
      return 1;
    },
  },
  trouble('F44', 'leader-killed', 'the Redis master or the ZooKeeper leader is killed'),
  trouble('F45', 'minority', 'a Redis master lacks replicas, or a ZooKeeper follower is isolated'),
  trouble('F49', 'out-of-memory', 'the server is out of memory and rejects writes'),
  trouble('F51', 'no-connections', 'the server closes connections and is at its connection limit'),
  trouble('F52', 'forgetful', 'the script cache is flushed, or the database rejects writes'),
  // What an administrator frees is granted at once; who held it hears with the next renewal or heartbeat, and hands it over
  // from turn to turn until then.
  trouble('F53', 'admin-deletes', 'an administrator deletes held locks', [0.3, 1], forgottenLease),
];
