/** The faults that a TcpProxy can inject. They use Toxiproxy's names where it has an equivalent. */
export { bandwidth } from './bandwidth.toxic.js';
export { cutAtByte, limitData } from './byte-count.toxic.js';
export { resetPeer, timeout } from './ending.toxic.js';
export { blackhole, halfOpen } from './blackhole.toxic.js';
export { latency, slowClose } from './latency.toxic.js';
export { lostReplies } from './lost-reply.toxic.js';
export { packetLoss } from './packet-loss.toxic.js';
export { slicer } from './slicer.toxic.js';
export { withToxicity } from './toxic.js';
