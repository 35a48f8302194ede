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
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { eachWay } from '../../../support/proxy/toxic.js';
import { type Fault, type Rig, withTrouble, withWire } from './fault.js';

/** Answers, when asked later, how much of it was met. */
type Met = () => number;

/** Chunks that come to the proxy from now on, until it is healed. */
function chunksAt(proxy: TcpProxy): Met {
  let chunks = 0;
  proxy.add(
    eachWay(() => ({
      take: (arrival) => {
        if ('chunk' in arrival) chunks++;
        return [arrival];
      },
    })),
  );
  return () => chunks;
}

/** Connections that are over from now on. */
function endsAt(proxy: TcpProxy): Met {
  const before = proxy.ended;
  return () => proxy.ended - before;
}

/** Does something to the network of one process, or of all at once, and ends it. */
const onWire = (
  id: string,
  name: string,
  what: string,
  begin: (proxy: TcpProxy, rig: Rig, onStruck: () => void) => void,
  { isHarmless = false, metAt = chunksAt }: { isHarmless?: boolean; metAt?: (proxy: TcpProxy) => Met } = {},
): Fault => ({
  ...{ id, name, what, applies: withWire, isHarmless },
  async bout(rig) {
    const { proxies, oneOf, random, leases } = rig;
    const struck = random() < 0.3 ? proxies : [oneOf(proxies)];
    let told = 0;
    const met = struck.map((proxy) => {
      // Before the fault, which lets nothing by.
      const metHere = metAt(proxy);
      begin(proxy, rig, () => told++);
      return metHere;
    });
    await leases(0.3, 2);
    await Promise.all(struck.map((proxy) => proxy.heal()));
    return met.reduce((sum, here) => sum + here(), told);
  },
});

/** How connections end that somebody ends: at once, in the middle of something, by one side only, late. */
const ENDINGS: readonly ((proxy: TcpProxy, rig: Rig) => void)[] = [
  (proxy) => proxy.cut(),
  (proxy) => proxy.strike(resetPeer({ ms: 5 })),
  (proxy, { random }) => proxy.strike(limitData({ bytes: 1 + Math.floor(random() * 400) })),
  (proxy, { oneOf }) => proxy.strike(halfOpen({ believer: oneOf(['client', 'server'] as const) })),
  (proxy) => {
    proxy.strike(slowClose({ delayMs: 50 }));
    proxy.cut();
  },
];

export const networkFaults: readonly Fault[] = [
  onWire(
    'F20',
    'reset',
    'connections are reset, cut mid-message or left half-open',
    (proxy, rig) => rig.oneOf(ENDINGS)(proxy, rig),
    { metAt: endsAt },
  ),
  onWire('F21', 'blackhole', 'a network partition silently blocks both directions', (proxy) => proxy.add(blackhole())),
  onWire('F22', 'one-way', 'a network partition blocks one direction', (proxy, { oneOf }) =>
    proxy.add(blackhole(), oneOf(['toServer', 'toClient'] as const)),
  ),
  onWire(
    'F23',
    'lost-replies',
    'the server executes a request, but the reply is lost',
    (proxy, rig, onLost) => proxy.add(lostReplies({ how: rig.oneOf(['cut', 'silence'] as const), times: 1, onLost })),
    { metAt: () => () => 0 },
  ),
  onWire(
    'F25',
    'latency',
    'latency of up to a twelfth of the lease in each direction',
    (proxy, { random, leaseMs }) => {
      const latencyMs = (random() * leaseMs) / 18;
      proxy.add(latency({ latencyMs, jitterMs: latencyMs / 2, random }));
    },
    { isHarmless: true },
  ),
  onWire(
    'F26',
    'drip',
    'data arrives a few bytes at a time',
    (proxy, { random }) => proxy.add(slicer({ averageBytes: 5, variation: 4, delayMs: 0.1, random })),
    { isHarmless: true },
  ),
  onWire(
    'F27',
    'thin-line',
    'bandwidth is limited to 32 kB/s, or 30 % of packets are retransmitted',
    (proxy, { random, oneOf }) =>
      proxy.add(oneOf([bandwidth({ kbPerSecond: 32 }), packetLoss({ probability: 0.3, random })])),
  ),
  {
    id: 'F28',
    name: 'deaf',
    what: 'the connections that notify waiters are closed',
    applies: withTrouble('F28'),
    isHarmless: true,
    async bout({ store, leases }) {
      const { struck } = await store.trouble('F28');
      await leases(0.2, 1);
      return struck;
    },
  },
  {
    id: 'F29',
    name: 'moved',
    what: 'connections are reset and the server address changes',
    applies: withWire,
    async bout({ proxies, store, leaseMs, oneOf, leases }) {
      const proxy = oneOf(proxies);
      const elsewhere = await TcpProxy.start(store.url(leaseMs));
      proxy.retarget(elsewhere.url);
      proxy.cut();
      await leases(0.5, 2);
      proxy.retarget(store.url(leaseMs));
      const { accepted } = elsewhere;
      await elsewhere.close();
      return accepted;
    },
  },
];
