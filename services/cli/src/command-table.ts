import type { CommandTable } from './command.ts';

/** Every sub-command. Each is loaded only when it is called, so that `naru topics` starts quickly. */
export const commands: CommandTable = {
  cluster: {
    summary: 'Start, stop and inspect a cluster on this machine',
    load: () => import('./commands/cluster.ts'),
  },
  doctor: {
    summary: 'Explain what is misconfigured in a cluster and on this host',
    load: () => import('./commands/doctor.ts'),
  },
  check: {
    summary: 'Record what works before a restart, and compare afterwards',
    load: () => import('./commands/check.ts'),
  },
  logs: { summary: 'Print the logs of several nodes, merged by time', load: () => import('./commands/logs.ts') },
  topics: { summary: 'Create, delete, describe, list or alter topics', load: () => import('./commands/topics.ts') },
  configs: {
    summary: 'Show and change the settings of topics, brokers and groups',
    load: () => import('./commands/configs.ts'),
  },
  certificates: {
    summary: 'Create, renew and check the certificates of nodes',
    load: () => import('./commands/certificates.ts'),
  },
  kubernetes: {
    summary: 'Create the Secrets, roll out changes and stop nodes on Kubernetes',
    load: () => import('./commands/kubernetes.ts'),
  },
  'add-user': {
    summary: 'Add the first user before any broker is running',
    load: () => import('./commands/add-user.ts'),
  },
  acls: { summary: 'List, add and remove ACLs', load: () => import('./commands/acls.ts') },
  apply: { summary: 'Apply a file of topics, users, ACLs and quotas', load: () => import('./commands/apply.ts') },
  export: { summary: 'Print topics, users, ACLs and quotas as a file', load: () => import('./commands/export.ts') },
  'console-producer': {
    summary: 'Send the lines of standard input to a topic',
    load: () => import('./commands/console-producer.ts'),
  },
  'console-consumer': { summary: 'Print the records of a topic', load: () => import('./commands/console-consumer.ts') },
  'consumer-groups': {
    summary: 'List, describe and delete consumer groups, reset their offsets',
    load: () => import('./commands/consumer-groups.ts'),
  },
  'console-share-consumer': {
    summary: 'Print and acknowledge the records of a queue',
    load: () => import('./commands/console-share-consumer.ts'),
  },
  'share-groups': {
    summary: 'List, describe and delete share groups, reset their offsets',
    load: () => import('./commands/share-groups.ts'),
  },
  'dead-jobs': { summary: 'List and retry the dead jobs of a queue', load: () => import('./commands/dead-jobs.ts') },
  scheduled: { summary: 'List, cancel and send scheduled records', load: () => import('./commands/scheduled.ts') },
  losses: { summary: 'List and clear the losses of groups', load: () => import('./commands/losses.ts') },
  'streams-groups': { summary: 'List and describe streams groups', load: () => import('./commands/streams-groups.ts') },
  'streams-application-reset': {
    summary: 'Reset a Streams application, so that it processes its input again',
    load: () => import('./commands/streams-application-reset.ts'),
  },
  'get-offsets': { summary: 'Print the offsets of partitions', load: () => import('./commands/get-offsets.ts') },
  rebalance: {
    summary: 'Spread bytes and leaders evenly over the brokers',
    load: () => import('./commands/rebalance.ts'),
  },
  backup: { summary: 'Back up the cluster, and restore it or one topic', load: () => import('./commands/backup.ts') },
  drain: { summary: 'Move all replicas off a broker', load: () => import('./commands/drain.ts') },
  'reassign-partitions': {
    summary: 'Move partitions to other brokers',
    load: () => import('./commands/reassign-partitions.ts'),
  },
  'leader-election': {
    summary: 'Elect partition leaders: preferred or unclean',
    load: () => import('./commands/leader-election.ts'),
  },
  'delete-records': {
    summary: 'Delete the records below an offset',
    load: () => import('./commands/delete-records.ts'),
  },
  'kafka-cluster': {
    summary: 'Print the cluster id or the brokers, unregister a broker',
    load: () => import('./commands/kafka-cluster.ts'),
  },
  'broker-api-versions': {
    summary: 'Print the API versions that the brokers support',
    load: () => import('./commands/broker-api-versions.ts'),
  },
  'metadata-quorum': {
    summary: 'Describe the quorum of coordinators',
    load: () => import('./commands/metadata-quorum.ts'),
  },
  features: { summary: "Print the levels of Kafka's features", load: () => import('./commands/features.ts') },
  storage: { summary: "Print or prepare a broker's data directory", load: () => import('./commands/storage.ts') },
  'zookeeper-shell': {
    summary: "Read the coordinators' tree of metadata",
    load: () => import('./commands/zookeeper-shell.ts'),
  },
  transactions: {
    summary: 'List and describe transactions, find and abort hanging ones',
    load: () => import('./commands/transactions.ts'),
  },
  'log-dirs': {
    summary: 'Print the partitions in the log directories of brokers',
    load: () => import('./commands/log-dirs.ts'),
  },
  'replica-verification': {
    summary: 'Check that all replicas of partitions have the same records',
    load: () => import('./commands/replica-verification.ts'),
  },
  'dump-log': {
    summary: 'Print the contents of segment and index files',
    load: () => import('./commands/dump-log.ts'),
  },
  log: { summary: 'Rebuild the state of a log from its segments', load: () => import('./commands/log.ts') },
  'producer-perf-test': {
    summary: 'Measure producer throughput and latency',
    load: () => import('./commands/producer-perf-test.ts'),
  },
  'consumer-perf-test': {
    summary: 'Measure consumer throughput',
    load: () => import('./commands/consumer-perf-test.ts'),
  },
  'verifiable-producer': {
    summary: 'Produce increasing numbers and print the result of each as JSON',
    load: () => import('./commands/verifiable-producer.ts'),
  },
  'verifiable-consumer': {
    summary: 'Consume as a member of a group and print every event as JSON',
    load: () => import('./commands/verifiable-consumer.ts'),
  },
  'preferred-replica-election': {
    summary: 'Elect the preferred leaders, as before Kafka 3.0',
    load: () => import('./commands/preferred-replica-election.ts'),
  },
  'run-class': { summary: "Run a tool by the name of Kafka's class", load: () => import('./commands/run-class.ts') },
  completion: {
    summary: 'Print a completion script for bash, zsh or fish',
    load: () => import('./commands/completion.ts').then((m) => ({ command: m.completionCommand(commands, tools) })),
  },
  server: { summary: 'Run a coordinator and a broker in one process', load: () => import('./commands/server.ts') },
  broker: {
    summary: 'Run one broker',
    load: () => import('./commands/servers.ts').then((m) => ({ command: m.brokerCommand })),
  },
  coordinator: {
    summary: 'Run one coordinator',
    load: () => import('./commands/servers.ts').then((m) => ({ command: m.coordinatorCommand })),
  },
  connect: {
    summary: 'Run one Connect worker',
    load: () => import('./commands/connect.ts').then((m) => ({ command: m.connectCommand })),
  },
  verify: { summary: 'Compare a cluster or an SQL table with its copy', load: () => import('./commands/verify.ts') },
  repair: {
    summary: 'Copy a table of a connector again, and remove its stale rows',
    load: () => import('./commands/repair.ts'),
  },
  'schema-registry': {
    summary: 'Run one instance of the schema registry',
    load: () => import('./commands/connect.ts').then((m) => ({ command: m.schemaRegistryCommand })),
  },
};

/**
 * Maps the name of each of Kafka's tools to the first arguments of `naru`. `npm run generate` writes `bin/NAME` and
 * `bin/NAME.sh` for each entry, and lists both in package.json.
 */
export const tools: Readonly<Record<string, string>> = {
  'connect-distributed': 'connect distributed',
  'connect-standalone': 'connect standalone',
  'kafka-acls': 'acls',
  'kafka-broker-api-versions': 'broker-api-versions',
  'kafka-cluster': 'kafka-cluster',
  'kafka-configs': 'configs',
  'kafka-console-consumer': 'console-consumer',
  'kafka-console-producer': 'console-producer',
  'kafka-console-share-consumer': 'console-share-consumer',
  'kafka-consumer-groups': 'consumer-groups',
  'kafka-consumer-perf-test': 'consumer-perf-test',
  'kafka-delete-records': 'delete-records',
  'kafka-dump-log': 'dump-log',
  'kafka-features': 'features',
  'kafka-get-offsets': 'get-offsets',
  'kafka-leader-election': 'leader-election',
  'kafka-log-dirs': 'log-dirs',
  'kafka-metadata-quorum': 'metadata-quorum',
  'kafka-preferred-replica-election': 'preferred-replica-election',
  'kafka-producer-perf-test': 'producer-perf-test',
  'kafka-reassign-partitions': 'reassign-partitions',
  'kafka-replica-verification': 'replica-verification',
  'kafka-run-class': 'run-class',
  'kafka-server-start': 'broker start',
  'kafka-server-stop': 'broker stop',
  'kafka-share-groups': 'share-groups',
  'kafka-storage': 'storage',
  'kafka-streams-application-reset': 'streams-application-reset',
  'kafka-streams-groups': 'streams-groups',
  'kafka-topics': 'topics',
  'kafka-transactions': 'transactions',
  'kafka-verifiable-consumer': 'verifiable-consumer',
  'kafka-verifiable-producer': 'verifiable-producer',
  'schema-registry-start': 'schema-registry',
  'zookeeper-server-start': 'coordinator start',
  'zookeeper-server-stop': 'coordinator stop',
  'zookeeper-shell': 'zookeeper-shell',
};
