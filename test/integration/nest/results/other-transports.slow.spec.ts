import { graphQl } from './callers/graphql.js';
import { grpc, tcp } from './callers/rpc.js';
import { webSocket } from './callers/websocket.js';
import { describeCallers } from './describe-callers.js';

describeCallers([tcp, grpc, webSocket, graphQl]);
