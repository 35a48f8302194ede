import { type Admin, Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import type { Broker } from '../../support/brokers/broker.js';
import { startKafka } from '../../support/brokers/kafka.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { type ConsumerConfig, type Order, TEST_TIMEOUT_MS, useFleet } from './fleet.js';

/** The shortest session that a broker accepts by default. */
export const SESSION_MS = 6_000;
const FROM_BEGINNING = { subscribe: { fromBeginning: true } };

/** Gives each test of the file a Fleet, and a Kafka topic with two partitions. */
export function useKafka() {
  const current = useFleet();
  let broker: Broker;
  let admin: Admin;
  let producer: Producer;

  beforeAll(async () => {
    broker = await startKafka();
    const kafka = new Kafka({ brokers: [broker.url], logLevel: logLevel.NOTHING, retry: { retries: 10 } });
    admin = kafka.admin();
    producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await Promise.all([admin.connect(), producer.connect()]);
  }, 4 * TEST_TIMEOUT_MS);
  beforeEach(() => createTopic(current.name));
  afterAll(async () => {
    await Promise.all([admin.disconnect(), producer.disconnect()]);
    await broker.stop();
  });

  async function createTopic(topic: string): Promise<void> {
    await admin.createTopics({ topics: [{ topic, numPartitions: 2 }], waitForLeaders: false });
    await pollUntil('the topic exists', async () => (await admin.fetchTopicOffsets(topic)).length === 2);
  }

  async function getMembers(): Promise<string[]> {
    const [group] = (await admin.describeGroups([current.name])).groups;
    return group?.state === 'Stable' ? group.members.map(({ memberId }) => memberId).sort() : [];
  }

  async function start(config: Partial<ConsumerConfig> = {}, count = 2, transportOptions: object = FROM_BEGINNING) {
    const consumer = {
      groupId: current.name,
      sessionTimeout: SESSION_MS,
      heartbeatInterval: 1_000,
      maxWaitTimeInMs: 200,
    };
    const options = { client: { brokers: [broker.url] }, consumer, postfixId: '', ...transportOptions };
    await current.fleet.start({ transport: 'KAFKA', options, pattern: current.name, ...config }, count);
    await pollUntil('the group is stable', async () => (await getMembers()).length === current.fleet.running.length);
  }

  async function send(messages: readonly Order[]): Promise<void> {
    const records = messages.map((message) => ({ partition: message.id % 2, value: JSON.stringify(message) }));
    await producer.send({ topic: current.name, messages: records });
  }

  /** The number of messages whose offsets are committed. */
  async function getCommitted(): Promise<number> {
    const [topic] = await admin.fetchOffsets({ groupId: current.name, topics: [current.name] });
    return topic!.partitions.reduce((sum, { offset }) => sum + Math.max(0, Number(offset)), 0);
  }

  async function finish(sent: number) {
    await pollUntil('all offsets are committed', async () => (await getCommitted()) === sent, 60_000);
    await current.fleet.stop('SIGTERM');
    return current.fleet.outcome();
  }

  return { current, getMembers, start, send, getCommitted, finish, createTopic, getUrl: () => broker.url };
}
