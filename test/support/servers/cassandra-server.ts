import { createCassandraDefinition, KEYSPACE, type NodeOptions } from './cassandra-definition.js';
import { DedicatedServer } from './dedicated-server.js';
import type { ServerProgram } from './server-program.js';

/** A Cassandra node dedicated to one spec. */
export class CassandraServer extends DedicatedServer {
  readonly url: string;

  private constructor(server: ServerProgram, { member }: NodeOptions) {
    super(server);
    this.url = `cassandra://${member?.address ?? this.host}:${member?.clientPort ?? this.port}/${KEYSPACE}`;
  }

  static async start(options: NodeOptions = {}): Promise<CassandraServer> {
    return new CassandraServer(await DedicatedServer.launch(createCassandraDefinition(options)), options);
  }
}
