// A Streams application with a worker thread. It prints 1.
export const topologyModule = `
import { StreamsBuilder, serdes } from 'naru/streams';

const builder = new StreamsBuilder();
builder.stream('visits', { key: serdes.string() }).groupByKey().count({ store: 'visits' });
export default builder.build();
`;

export const streamsProgram = `
import { setTimeout } from 'node:timers/promises';
import { Client } from 'naru';
import { Streams } from 'naru/streams';
import { startCluster } from 'naru/testing';

const cluster = await startCluster({ brokers: 1 });
const { bootstrapServers } = cluster;
const client = new Client({ bootstrapServers });
await client.admin().createTopics([{ name: 'visits', partitions: 1 }]);
await client.producer().send({ topic: 'visits', key: 'ada', value: '' });
const options = { bootstrapServers, applicationId: 'visits', stateDir: 'state', logger: false };
const app = new Streams(new URL('./topology.mjs', import.meta.url), options);
await app.start();
while ((await app.store('visits').get('ada')) === undefined) await setTimeout(20);
console.log(String(await app.store('visits').get('ada')));
await Promise.all([app.close(), client.close()]);
await cluster.stop();
`;
