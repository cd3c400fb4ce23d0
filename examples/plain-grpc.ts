// Calls a broker with plain grpc-js, without Naru's client, and prints the end offset of each partition of a topic.
// Any language with a gRPC library can do the same with the files in proto/.
import { join } from 'node:path';
import { promisify } from 'node:util';
import { credentials, makeClientConstructor, type requestCallback, type ServiceDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { settings } from './settings.ts';

interface MetadataResponse {
  readonly brokers: { id: number; host: string; port: number }[];
  readonly topics: { errorCode: number; partitions: { partition: number; leaderId: number; leaderEpoch: number }[] }[];
}

interface ListOffsetsResponse {
  readonly partitions: { errorCode: number; offset: string }[];
}

const includeDirs = [join(import.meta.dirname, '../proto')];
const schema = loadSync('naru/broker/v1/broker.proto', { includeDirs, longs: String, defaults: true });
const Broker = makeClientConstructor(schema['naru.broker.v1.Broker'] as ServiceDefinition, 'Broker');

async function call<Response>(address: string, method: string, request: object): Promise<Response> {
  const broker = new Broker(address, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  try {
    const send = promisify(
      broker[method] as (request: object, options: object, callback: requestCallback<Response>) => void,
    );
    return (await send.call(broker, request, { deadline: Date.now() + 10_000 })) as Response;
  } finally {
    broker.close();
  }
}

// Every broker serves metadata.
const { topic, bootstrapServers } = settings;
const [bootstrap = ''] = bootstrapServers.split(',');
const { brokers, topics } = await call<MetadataResponse>(bootstrap, 'metadata', { topics: [topic] });

for (const { errorCode, partitions } of topics) {
  // Errors of a topic or a partition are Kafka's error codes in the response, not gRPC statuses.
  if (errorCode !== 0) throw new Error(`cannot describe ${topic}: Kafka error code ${errorCode}`);
  for (const { partition, leaderId, leaderEpoch } of partitions) {
    // Only the leader of a partition serves its offsets. The timestamp -1 selects the end offset.
    const leader = brokers.find(({ id }) => id === leaderId);
    if (leader === undefined) throw new Error(`${topic}-${partition} has no leader`);
    const request = { partitions: [{ topic, partition, currentLeaderEpoch: leaderEpoch, timestamp: -1 }] };
    const response = await call<ListOffsetsResponse>(`${leader.host}:${leader.port}`, 'listOffsets', request);
    for (const { errorCode, offset } of response.partitions) {
      const result = errorCode === 0 ? `end offset ${offset}` : `Kafka error code ${errorCode}`;
      console.log(`${topic}-${partition}: ${result}`);
    }
  }
}
