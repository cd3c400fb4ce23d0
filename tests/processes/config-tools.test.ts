import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { beforeAll, describe, expect, test } from 'vitest';
import { launcher, type Output, runTool } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

// The expected output is that of Apache Kafka 4.3's `kafka-configs.sh` with the same brokers.

const cluster = new TestCluster({ brokers: 1, coordinators: 1 });

beforeAll(async () => {
  for (const name of ['t', 'u']) await createTopic(cluster.client, { name, partitions: 1, replicationFactor: 1 });
}, 60_000);

const configs = cluster.tool('kafka-configs.sh');

const printed = (...lines: string[]): Output => ({
  status: 0,
  stdout: lines.map((line) => `${line}\n`).join(''),
  stderr: '',
});

const failed = (stderr: string): Output => ({ status: 1, stdout: '', stderr: `${stderr}\n` });

const retention =
  '  retention.ms=0 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=0, DEFAULT_CONFIG:retention.ms=604800000}';

test("a topic's settings are changed, described with their synonyms, and removed, with both ways to name the topic", async () => {
  const done = printed('Completed updating config for topic t.');
  expect(await configs('--topic', 't', '--describe')).toEqual(printed('Dynamic configs for topic t are:'));
  expect(await configs('--topic', 't', '--add-config', 'retention.ms=0', '--alter')).toEqual(done);
  const entity = ['--entity-type', 'topics', '--entity-name', 't'];
  expect(await configs('--alter', ...entity, '--add-config', 'cleanup.policy=[compact,delete]')).toEqual(done);
  expect(await configs('--describe', ...entity)).toEqual(
    printed(
      'Dynamic configs for topic t are:',
      '  cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=compact,delete, DEFAULT_CONFIG:log.cleanup.policy=delete}',
      retention,
    ),
  );
  expect(await configs('--topic', 't', '--alter', '--delete-config', 'cleanup.policy,flush.ms')).toEqual(done);
  const all = await configs('--topic', 't', '--describe', '--all');
  expect(all.stdout.split('\n').slice(0, 2)).toEqual([
    'All configs for topic t are:',
    '  check.records=false sensitive=false synonyms={DEFAULT_CONFIG:log.check.records=false}',
  ]);
  expect(all.stdout).toContain(`${retention}\n`);
  expect(await configs('--entity-type', 'topics', '--describe')).toEqual(
    printed('Dynamic configs for topic t are:', retention, 'Dynamic configs for topic u are:'),
  );
});

test('settings of one broker and of all brokers', async () => {
  const file = cluster.file('added.properties', 'log.retention.ms=7200000\n');
  expect(await configs('--alter', '--broker-defaults', '--add-config-file', file)).toEqual(
    printed('Completed updating default config for brokers in the cluster.'),
  );
  const shared = [
    'Default configs for brokers in the cluster are:',
    '  log.retention.ms=7200000 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:log.retention.ms=7200000}',
  ];
  expect(await configs('--describe', '--entity-type', 'brokers', '--entity-default')).toEqual(printed(...shared));
  expect(await configs('--describe', '--entity-type', 'brokers')).toEqual(
    printed('Dynamic configs for broker 1 are:', ...shared),
  );
  const all = await configs('--broker', '1', '--describe', '--all');
  expect(all.stdout.split('\n')[0]).toBe('All configs for broker 1 are:');
  expect(all.stdout).toContain('  broker.id=1 sensitive=false synonyms={STATIC_BROKER_CONFIG:broker.id=1}\n');
});

test('timeouts of a group, with both ways to name the group', async () => {
  const change = ['--alter', '--add-config', 'consumer.session.timeout.ms=50000'];
  const done = printed('Completed updating config for group g.');
  expect(await configs('--entity-type', 'groups', '--entity-name', 'g', ...change)).toEqual(done);
  expect((await configs('--group', 'g', '--describe')).stdout).toMatch(
    /^Dynamic configs for group g are:\n {2}consumer\.session\.timeout\.ms=50000 sensitive=false synonyms=\{DYNAMIC_GROUP_CONFIG:/,
  );
  expect(await configs('--group', 'g', '--alter', '--delete-config', 'consumer.session.timeout.ms')).toEqual(done);
  expect(await configs('--group', 'g', '--describe')).toEqual(printed('Dynamic configs for group g are:'));
});

test('errors are one line', async () => {
  const wrong = 'Error while executing config command:';
  expect(await configs('--topic', 'missing', '--describe')).toEqual(failed(`${wrong} Topic 'missing' does not exist.`));
  expect(await configs('--topic', 't', '--alter', '--add-config', 'retention.mss=1')).toEqual(
    failed(`${wrong} unknown configuration key 'retention.mss'; did you mean 'retention.ms'?`),
  );
  expect(await configs('--broker', '9', '--describe')).toEqual(
    failed('broker 9 is not running; the running brokers are 1'),
  );
  const hint = '(naru configs --help shows the flags)';
  expect(await configs('--topic', 't')).toEqual(failed(`specify exactly one of --describe, --alter ${hint}`));
  expect(await configs('--entity-type', 'user', '--describe')).toEqual(
    failed(
      `--entity-type must be topics, brokers, groups, client-metrics, users, clients or ips here, not 'user' ${hint}`,
    ),
  );
});

test('kafka-configs shows, sets and removes quotas of clients', async () => {
  const configs = async (...argv: string[]): Promise<string> => {
    const { stdout, stderr } = await cluster.run('kafka-configs.sh', argv);
    return stdout + stderr;
  };
  const both = ['--entity-type', 'users', '--entity-name', 'alice', '--entity-type', 'clients', '--entity-default'];
  const set = ['--alter', '--add-config', 'producer_byte_rate=1024,request_percentage=12.5'];
  expect(await configs(...both, ...set)).toBe('Completed updating config for user alice.\n');
  expect(await configs('--entity-type', 'users', '--entity-type', 'clients', '--describe')).toBe(
    "Quota configs for user-principal 'alice', the default client-id are producer_byte_rate=1024.0, request_percentage=12.5\n",
  );
  expect(await configs('--user', 'alice', '--describe')).not.toContain('producer_byte_rate');
  expect(await configs('--client', 'x', '--alter', '--add-config', 'producer_byte_rat=1')).toContain(
    "'producer_byte_rat' is not a valid quota for users and client ids",
  );
  const remove = ['--alter', '--delete-config', 'producer_byte_rate,request_percentage'];
  expect(await configs(...both, ...remove)).toBe('Completed updating config for user alice.\n');
  expect(await configs('--entity-type', 'users', '--entity-type', 'clients', '--describe')).toBe('');
});

test('kafka-topics explains how to change the settings and replicas of an existing topic', async () => {
  const topics = (...argv: string[]): Promise<Output> =>
    cluster.run('kafka-topics.sh', ['--alter', '--topic', 't', ...argv]);
  const hint = '(naru topics --help shows the flags)';
  expect(await topics('--partitions', '2', '--config', 'retention.ms=5')).toEqual(
    failed(`--config needs --create; kafka-configs.sh changes the settings of an existing topic ${hint}`),
  );
  expect(await topics('--partitions', '2', '--replication-factor', '2')).toEqual(
    failed(`change --replication-factor in a command of its own, without partitions or settings ${hint}`),
  );
});

describe('kafka-server-start.sh with a server.properties of Kafka', () => {
  const ofKafka = `
process.roles=broker,controller
node.id=2
controller.quorum.bootstrap.servers=localhost:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0
num.io.threads=8
`;

  test('explains how to configure the coordinators if the node is not among the controllers', async () => {
    expect(await runTool('kafka-server-start.sh', [cluster.file('kafka.properties', ofKafka)])).toEqual(
      failed(
        "broker: line 4: configuration 'controller.quorum.bootstrap.servers' cannot be used: it does not say which controller this node is: list every controller as id@host:port in controller.quorum.voters and set node.id, or start coordinators (see 'naru coordinator --help') and name the coordinators with 'coordinator.connect'; then this key is ignored",
      ),
    );
  });

  test('then starts, and reports once which settings have no effect and why', async () => {
    const coordinator = `coordinator.connect=localhost:${2181 + cluster.local.layout.portOffset}`;
    const own = [`log.dirs=${cluster.path('kafka-logs')}`, 'controlled.shutdown.enable=false'];
    const overrides = [coordinator, ...own].flatMap((setting) => ['--override', setting]);
    const file = cluster.file('kafka.properties', ofKafka);
    const child = spawn(launcher('kafka-server-start.sh'), [file, ...overrides], { stdio: ['ignore', 'pipe', 'pipe'] });
    const warnings = text(child.stderr);
    const [ready] = await once(child.stdout, 'data');
    expect(`${ready}`).toMatch(/^ready broker 2 on 127\.0\.0\.1:\d+\n$/);
    child.kill('SIGTERM');
    expect(await warnings).toBe(
      [
        'process.roles (this process is a broker; coordinators are separate processes)',
        'controller.quorum.bootstrap.servers, controller.listener.names (there is no KRaft; coordinator.connect and session.timeout.ms are used instead)',
        'num.io.threads (a single event loop does the work of these threads)',
      ]
        .map((remark) => `broker: without effect: ${remark}\n`)
        .join(''),
    );
  });
});
