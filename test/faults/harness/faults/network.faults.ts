import {
  bandwidth,
  blackhole,
  halfOpen,
  latency,
  limitData,
  lostReplies,
  packetLoss,
  resetPeer,
  slicer,
  slowClose,
} from '../../../support/proxy/toxics.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { inBothDirections } from '../../../support/proxy/toxic.js';
import { slowRenewal } from '../checker/excuses.js';
import { type Fault, type FaultContext, withDisruption, withProxy } from './fault.js';

/** Returns how many chunks or connections a fault has affected so far. */
type HitCounter = () => number;

/** Counts the chunks that reach the proxy from now until it is healed. */
function countChunks(proxy: TcpProxy): HitCounter {
  let chunks = 0;
  proxy.add(
    inBothDirections(() => ({
      transform: (arrival) => {
        if ('chunk' in arrival) chunks++;
        return [arrival];
      },
    })),
  );
  return () => chunks;
}

/** Counts the connections that end from now on. */
function countClosedConnections(proxy: TcpProxy): HitCounter {
  const before = proxy.closedCount;
  return () => proxy.closedCount - before;
}

/** Creates a fault that disturbs the network of one worker, or of all workers, and then heals it. */
const networkFault = (
  id: string,
  name: string,
  description: string,
  begin: (proxy: TcpProxy, context: FaultContext, onHit: () => void) => void,
  {
    isHarmless = false,
    countHits = countChunks,
  }: { isHarmless?: boolean; countHits?: (proxy: TcpProxy) => HitCounter } = {},
): Fault => ({
  ...{ id, name, description, applies: withProxy, isHarmless },
  async inject(context) {
    const { proxies, pick, random, waitLeases } = context;
    const targets = random() < 0.3 ? proxies : [pick(proxies)];
    let reportedHits = 0;
    const counters = targets.map((proxy) => {
      // The counter must be added first, because the fault may drop chunks before a later counter sees them.
      const counter = countHits(proxy);
      begin(proxy, context, () => reportedHits++);
      return counter;
    });
    await waitLeases(0.3, 2);
    await Promise.all(targets.map((proxy) => proxy.heal()));
    return counters.reduce((sum, counter) => sum + counter(), reportedHits);
  },
});

/** Ways to break a connection: a cut, a reset, a cut mid-message, a close on one side only, and a delayed close. */
const CONNECTION_FAILURES: readonly ((proxy: TcpProxy, context: FaultContext) => void)[] = [
  (proxy) => proxy.cut(),
  (proxy) => proxy.applyToExisting(resetPeer({ ms: 5 })),
  (proxy, { random }) => proxy.applyToExisting(limitData({ bytes: 1 + Math.floor(random() * 400) })),
  (proxy, { pick }) => proxy.applyToExisting(halfOpen({ openSide: pick(['client', 'server'] as const) })),
  (proxy) => {
    proxy.applyToExisting(slowClose({ delayMs: 50 }));
    proxy.cut();
  },
];

export const networkFaults: readonly Fault[] = [
  networkFault(
    'F20',
    'reset',
    'connections are reset, cut mid-message or left half-open',
    (proxy, context) => context.pick(CONNECTION_FAILURES)(proxy, context),
    { countHits: countClosedConnections },
  ),
  networkFault('F21', 'blackhole', 'a network partition silently blocks both directions', (proxy) =>
    proxy.add(blackhole()),
  ),
  networkFault('F22', 'one-way', 'a network partition blocks one direction', (proxy, { pick }) =>
    proxy.add(blackhole(), pick(['toServer', 'toClient'] as const)),
  ),
  networkFault(
    'F23',
    'lost-replies',
    'the server executes a request, but the reply is lost',
    (proxy, context, onLost) =>
      proxy.add(lostReplies({ how: context.pick(['cut', 'silence'] as const), times: 1, onLost })),
    { countHits: () => () => 0 },
  ),
  {
    ...networkFault(
      'F25',
      'latency',
      'round trips of up to 1/6 lease',
      (proxy, { random, leaseMs }) => {
        // The latency applies in both directions, and the jitter adds up to half of it.
        const latencyMs = (random() * leaseMs) / 6 / 3;
        proxy.add(latency({ latencyMs, jitterMs: latencyMs / 2, random }));
      },
      { isHarmless: true },
    ),
    excuses: ({ usesCompareAndSwap }) => (usesCompareAndSwap ? slowRenewal : undefined),
  },
  networkFault(
    'F26',
    'drip',
    'data arrives a few bytes at a time',
    (proxy, { random }) => proxy.add(slicer({ averageBytes: 5, variation: 4, delayMs: 0.1, random })),
    { isHarmless: true },
  ),
  networkFault(
    'F27',
    'thin-line',
    'bandwidth is limited to 32 kB/s, or 30 % of packets are retransmitted',
    (proxy, { random, pick }) =>
      proxy.add(pick([bandwidth({ kbPerSecond: 32 }), packetLoss({ probability: 0.3, random })])),
  ),
  {
    id: 'F28',
    name: 'deaf',
    description: 'the connections that notify waiters are closed',
    applies: withDisruption('F28'),
    isHarmless: true,
    async inject({ backend, waitLeases }) {
      let hits = 0;
      // A worker opens such a connection only when it first has to wait.
      await pollUntil('a connection was closed', async () => (hits = (await backend.disrupt('F28')).hits) > 0);
      await waitLeases(0.2, 1);
      return hits;
    },
  },
  {
    id: 'F29',
    name: 'moved',
    description: 'connections are reset and the server address changes',
    applies: withProxy,
    async inject({ proxies, backend, leaseMs, pick, waitLeases }) {
      const proxy = pick(proxies);
      const newAddress = await TcpProxy.start(backend.url(leaseMs));
      proxy.retarget(newAddress.url);
      proxy.cut();
      await waitLeases(0.5, 2);
      proxy.retarget(backend.url(leaseMs));
      const { acceptedCount: accepted } = newAddress;
      await newAddress.close();
      return accepted;
    },
  },
];
