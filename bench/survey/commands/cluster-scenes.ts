// The commands that are clients of a cluster. `{bs}` is the flag that leads to it.
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { freePortOffset } from '../../../tests/harness/ports.ts';
import { partitionsOf } from '../../../tests/harness/topics.ts';
import { naruWorker, startStandalone } from '../../connect-workers.ts';
import { commitGroups, drawnOrders, fillTopic, inWaves, listOf } from '../drawn.ts';
import { type ClusterStage, type Scene, step } from './scene.ts';

const needed = { isNeeded: true };
const ofGroup = 6;

function write({ directory }: ClusterStage, file: string, content: object): void {
  writeFileSync(join(directory, file), JSON.stringify(content));
}

function fill({ client, name, random }: ClusterStage, records: number, partitions: number): Promise<void> {
  return fillTopic(client, name, drawnOrders(records, random), partitions);
}

const cluster: Scene = {
  sizes: [1],
  setUp: async () => ({}),
  steps: [
    step('kafka-cluster cluster-id', 'cluster-id {bs}', { each: /Cluster ID/g }),
    step('kafka-cluster list-endpoints', 'list-endpoints {bs}'),
    step('broker-api-versions', '{bs}', { each: /Produce/g }),
    step('metadata-quorum describe', '{bs} describe --status', { each: /LeaderId/g }),
    step('features describe', '{bs} describe', { each: /metadata.version/g }),
    step('configs --describe --broker', '{bs} --describe --all --broker 1', { each: /log.dirs/g }),
    step('configs --alter --client', '{bs} --alter --client {name} --add-config producer_byte_rate=1000000'),
  ],
};

const topics: Scene = {
  input: 'topics',
  sizes: [2, 20, 200],
  async setUp(stage) {
    const names = listOf(stage.size, (i) => `${stage.name}-${i}`);
    const configs = { 'retention.ms': 86_400_000 + Math.floor(stage.random() * 1e6) };
    write(stage, 'cluster.json', { topics: names.map((name) => ({ name, partitions: 1, configs })) });
    if (stage.isKafka) {
      await using admin = stage.client.admin();
      await admin.createTopics(names.map((name) => ({ name, partitions: 1, configs }))).orThrow();
    }
    return {};
  },
  steps: [
    step('apply', 'cluster.json {bs}', { each: /^\+ topic/gm, ...needed }),
    step('apply --dry-run', 'cluster.json {bs} --dry-run'),
    step('export', '{bs}', { each: /retention.ms/g }),
    step('topics --list', '{bs} --list', { each: /-\d+$/gm }),
    step('topics --describe', '{bs} --describe', { each: /PartitionCount/g }),
    step('configs --describe', '{bs} --describe --entity-type topics', { each: /retention.ms=/g }),
    step('configs --alter', '{bs} --alter --topic {name}-0 --add-config retention.ms=3600000'),
    step('run-class', 'kafka.tools.GetOffsetShell {bs} --topic {name}-.*', { each: /:0:0$/gm }),
    step('doctor', '{bs}'),
    step('check record', 'record state.json {bs}', needed),
    step('check compare', 'compare state.json {bs}'),
    step('topics --delete', '{bs} --delete --topic {name}-.*'),
  ],
};

const newPartitions: Scene = {
  input: 'partitions',
  sizes: [1, 20, 200],
  setUp: async ({ size }) => ({ more: size + 1 }),
  steps: [
    step('topics --create', '{bs} --create --topic {name} --partitions {size} --replication-factor 3', needed),
    step('topics --alter', '{bs} --alter --topic {name} --partitions {more}'),
  ],
};

const partitions: Scene = {
  input: 'partitions',
  sizes: [1, 20, 200],
  async setUp(stage) {
    const { client, name: topic, size } = stage;
    await fill(stage, 5 * size, size);
    await commitGroups(client, [topic], topic, size);
    const rotated = (await partitionsOf(client, topic)).map(({ partition, replicas }) => {
      return { topic, partition, replicas: [...replicas.slice(1), replicas[0]] };
    });
    write(stage, 'topics.json', { version: 1, topics: [{ topic }] });
    write(stage, 'moves.json', { version: 1, partitions: rotated });
    write(stage, 'leaders.json', { partitions: listOf(size, (partition) => ({ topic, partition })) });
    write(stage, 'cuts.json', {
      version: 1,
      partitions: listOf(size, (partition) => ({ topic, partition, offset: 2 })),
    });
    return {};
  },
  steps: [
    step('get-offsets', '{bs} --topic {name}', { each: /:5$/gm }),
    step('get-offsets --time', '{bs} --topic {name} --time 1000', { each: /:0$/gm }),
    step('log-dirs', '{bs} --describe --topic-list {name}', { each: /offsetLag/g }),
    step('transactions find-hanging', '{bs} find-hanging --topic {name}'),
    step('consumer-groups --describe', '{bs} --describe --group {name}', { each: / 1 +5 +4 /g }),
    step(
      'consumer-groups --reset-offsets',
      '{bs} --reset-offsets --group {name} --topic {name} --shift-by 2 --execute',
    ),
    step('streams-application-reset', '{bs} --application-id {name} --input-topics {name}'),
    step('delete-records', '{bs} --offset-json-file cuts.json', { each: /low_watermark: 2/g }),
    step('consumer-groups --delete-offsets', '{bs} --delete-offsets --group {name} --topic {name}', {
      each: /Successful/g,
    }),
    step('rebalance --dry-run', '{bs} --dry-run'),
    step(
      'reassign-partitions --generate',
      '{bs} --generate --topics-to-move-json-file topics.json --broker-list 1,2,3',
    ),
    step('reassign-partitions --execute', '{bs} --execute --reassignment-json-file moves.json', needed),
    step('reassign-partitions --verify', '{bs} --verify --reassignment-json-file moves.json', { each: /complete/g }),
    step('leader-election', '{bs} --election-type preferred --path-to-json-file leaders.json'),
    step('preferred-replica-election', '{bs} --path-to-json-file leaders.json'),
  ],
};

const groups: Scene = {
  input: 'groups',
  sizes: [2, 50, 500],
  async setUp(stage) {
    const { client, name, size } = stage;
    await fill(stage, 5 * ofGroup, ofGroup);
    await commitGroups(
      client,
      listOf(size, (i) => `${name}-${i}`),
      name,
      ofGroup,
    );
    return {};
  },
  steps: [
    step('consumer-groups --list', '{bs} --list', { each: /-\d+$/gm }),
    step('consumer-groups --describe --all-groups', '{bs} --describe --all-groups', { each: /LOG-END-OFFSET/g }),
    step('consumer-groups --describe --state', '{bs} --describe --all-groups --state', { each: /Empty/g }),
    step('streams-groups --list', '{bs} --list'),
    step('losses', '{bs}'),
    step(
      'consumer-groups --reset-offsets --all-groups',
      '{bs} --reset-offsets --all-groups --topic {name} --to-offset 3 --execute',
      { each: / 0 +3 /g },
    ),
    step('consumer-groups --delete', '{bs} --delete --all-groups'),
  ],
};

const queues: Scene = {
  input: 'queues',
  sizes: [2, 20, 200],
  async setUp(stage) {
    const { client, name: topic, size } = stage;
    await fill(stage, 5, 1);
    await using admin = client.admin();
    const ids = listOf(size, (i) => `${topic}-${i}`);
    await inWaves(ids, (id) => admin.alterShareGroupOffsets(id, [{ topic, partition: 0, offset: 1n }]).orThrow());
    return {};
  },
  steps: [
    step('share-groups --list', '{bs} --list', { each: /-\d+$/gm }),
    step('share-groups --describe', '{bs} --describe --all-groups', { each: /START-OFFSET/g }),
    step('share-groups --reset-offsets', '{bs} --reset-offsets --group {name}-0 --topic {name} --to-latest --execute'),
    step('share-groups --delete', '{bs} --delete --all-groups'),
  ],
};

const jobs: Scene = {
  input: 'jobs',
  sizes: [10, 2_000, 20_000],
  async setUp(stage) {
    const { client, name: topic, size } = stage;
    await fill(stage, size, 1);
    await using admin = client.admin();
    for (const id of [topic, `${topic}-dead`])
      await admin.alterShareGroupOffsets(id, [{ topic, partition: 0, offset: 0n }]).orThrow();
    return {};
  },
  steps: [
    step('console-share-consumer', '{bs} --topic {name} --group {name} --max-messages {size}', { each: /"id"/g }),
    step('console-share-consumer --reject', '{bs} --topic {name} --group {name}-dead --max-messages {size} --reject', {
      each: /"id"/g,
      isOwn: true,
      ...needed,
    }),
    step('dead-jobs list', 'list {bs} --group {name}-dead --records', { each: /"id"/g }),
    step('dead-jobs retry', 'retry {bs} --group {name}-dead --all'),
  ],
};

const schedules: Scene = {
  input: 'scheduled records',
  sizes: [2, 500, 5_000],
  async setUp(stage) {
    const { client, name: topic, size, random } = stage;
    await fill(stage, 0, 1);
    await using producer = client.producer();
    const delayOf = (): number => Math.round(86_400_000 * (1 + random()));
    await Promise.all(
      drawnOrders(size, random).map((value, i) =>
        producer.schedule({ topic, value }, { id: `id-${i}`, delayMs: delayOf() }),
      ),
    );
    return {};
  },
  steps: [
    step('scheduled', '{bs}'),
    step('scheduled list', 'list {bs} --topic {name} --limit {size}', { each: /id-\d/g }),
    step('scheduled send', 'send {bs} --topic {name} --id id-0'),
    step('scheduled cancel', 'cancel {bs} --topic {name} --id id-1'),
  ],
};

const records: Scene = {
  input: 'records',
  sizes: [10, 20_000, 200_000],
  async setUp(stage) {
    const { client, name, size, random, directory, bootstrapServers } = stage;
    const [values, timestamp] = [drawnOrders(size, random), Date.now()];
    writeFileSync(join(directory, 'lines.txt'), `${values.join('\n')}\n`);
    for (const topic of [name, `copy.${name}`]) await fillTopic(client, topic, values, 1, timestamp);
    await fillTopic(client, `${name}-new`, []);
    await using admin = client.admin();
    const directories = (await admin.describeLogDirs([1])).get(1) ?? [];
    const segments = directories.map(({ path }) => join(path, `${name}-0`, `${'0'.repeat(20)}.log`));
    const segment = segments.find(existsSync) as string;
    const copy = join(directory, 'data', `${name}-0`);
    cpSync(dirname(segment), copy, { recursive: true });
    cpSync(join(segment, '../../meta.properties'), join(copy, '../meta.properties'));
    rmSync(join(copy, 'log-state'), { force: true });
    const [listed] = (await admin.listTopics()).filter((topic) => topic.name === name);
    return { servers: bootstrapServers, segment, topicId: String(listed?.topicId) };
  },
  steps: [
    step('verify', '--source {servers} --target {servers} --topics {name} --prefix copy.'),
    step('console-consumer', '{bs} --topic {name} --from-beginning --max-messages {size}', { each: /"id"/g }),
    step('console-consumer --group', '{bs} --topic {name} --group {name} --from-beginning --max-messages {size}', {
      each: /"id"/g,
      isOwn: true,
    }),
    step('consumer-perf-test', '{bs} --topic {name} --num-records {size}'),
    step('verifiable-consumer', '{bs} --topic {name} --group-id {name}-v --max-messages {size} --verbose', {
      each: /record_data/g,
    }),
    step('dump-log', '--files {segment} --print-data-log', { each: /payload: /g }),
    step('log rebuild', 'rebuild data/{name}-0 --topic-id={topicId}'),
    step('replica-verification', '{bs} --topics-include {name} --time -2 --once', { isOwn: true }),
    step('console-producer', '{bs} --topic {name}-new', { stdin: 'lines.txt' }),
    step('producer-perf-test', '{bs} --topic {name}-new --num-records {size} --record-size 100 --throughput -1'),
    step('verifiable-producer', '{bs} --topic {name}-new --max-messages {size}', { each: /producer_send_success/g }),
  ],
};

const backup: Scene = {
  input: 'records',
  sizes: [10, 20_000, 200_000],
  async setUp(stage) {
    await fill(stage, stage.size, 3);
    return { store: join(stage.directory, 'store'), portOffset: await freePortOffset(3, 3) };
  },
  steps: [
    step('backup enable', 'enable {store} {bs} --interval 1h', needed),
    step('backup now', 'now {bs}', needed),
    step('backup status', 'status {bs}'),
    step('backup disable', 'disable {bs}', needed),
    step('backup list', 'list {store}'),
    step('backup verify', 'verify {store}'),
    step('backup extract', 'extract {store} --topic {name} --to {name}-copy {bs}'),
    step('backup restore', 'restore {store} --data-dir restored --port-offset {portOffset}'),
  ],
};

const acls: Scene = {
  input: 'ACLs',
  sizes: [2, 50, 500],
  setUp: async ({ name, size }) => ({ topics: listOf(size, (i) => `--topic ${name}-${i}`).join(' ') }),
  steps: [
    step('acls --add', '{bs} --add --allow-principal User:{name} --operation Read {topics}', needed),
    step('acls --list', '{bs} --list', { each: /operation=READ/g }),
    step('acls --remove', '{bs} --remove --force --allow-principal User:{name} --operation Read {topics}'),
  ],
};

const transactions: Scene = {
  input: 'transactional ids',
  sizes: [2, 50, 500],
  async setUp({ client, name, size }) {
    await using admin = client.admin();
    await inWaves(listOf(size, String), (i) => admin.forceTerminateTransaction(`${name}-${i}`));
    return {};
  },
  steps: [
    step('transactions list', '{bs} list --transactional-id-pattern {name}-.*', { each: /Empty/g }),
    step('transactions describe', '{bs} describe --transactional-id {name}-0'),
    step('transactions forceTerminateTransaction', '{bs} forceTerminateTransaction --transactionalId {name}-0'),
  ],
};

const repair: Scene = {
  sizes: [1],
  async setUp({ name, resources, bootstrapServers }) {
    const worker = resources.use(await startStandalone(naruWorker, { 'bootstrap.servers': bootstrapServers }));
    const file = join(worker.directory, 'shop.db');
    using database = new DatabaseSync(file);
    database.exec('CREATE TABLE orders (id INTEGER PRIMARY KEY); INSERT INTO orders VALUES (1)');
    await worker.putConnector(name, {
      'connector.class': 'SqlSource',
      'connection.url': `jdbc:sqlite:${file}`,
      mode: 'incrementing',
      'incrementing.column.name': 'id',
      'topic.prefix': `${name}-`,
    });
    await worker.untilTasks(name, 'RUNNING');
    return { url: worker.url };
  },
  steps: [step('repair', '{name} --url {url}', { each: /Requested the repair/g })],
};

/** The internal topics that a scene creates remain, so the scenes that handle all topics come first. */
export const clusterScenes: readonly Scene[] = [
  ...[cluster, topics, backup, newPartitions, acls],
  ...[partitions, records, groups, queues, jobs, schedules, transactions, repair],
];
