import { closest } from '@naru/config';
import { type Command, CommandError, Redirection } from '../command.ts';
import { InformationRequest, UsageError } from '../flags.ts';

/** The tools by the last part of their class names. Kafka has moved most classes to other packages. */
const toolsByClass: Readonly<Record<string, string>> = {
  AclCommand: 'kafka-acls',
  BrokerApiVersionsCommand: 'kafka-broker-api-versions',
  ClusterTool: 'kafka-cluster',
  ConfigCommand: 'kafka-configs',
  ConsoleConsumer: 'kafka-console-consumer',
  ConsoleProducer: 'kafka-console-producer',
  ConsoleShareConsumer: 'kafka-console-share-consumer',
  ConsumerGroupCommand: 'kafka-consumer-groups',
  ConsumerPerformance: 'kafka-consumer-perf-test',
  DeleteRecordsCommand: 'kafka-delete-records',
  DumpLogSegments: 'kafka-dump-log',
  FeatureCommand: 'kafka-features',
  GetOffsetShell: 'kafka-get-offsets',
  Kafka: 'kafka-server-start',
  LeaderElectionCommand: 'kafka-leader-election',
  LogDirsCommand: 'kafka-log-dirs',
  MetadataQuorumCommand: 'kafka-metadata-quorum',
  PreferredReplicaLeaderElectionCommand: 'kafka-preferred-replica-election',
  ProducerPerformance: 'kafka-producer-perf-test',
  QuorumPeerMain: 'zookeeper-server-start',
  ReassignPartitionsCommand: 'kafka-reassign-partitions',
  ReplicaVerificationTool: 'kafka-replica-verification',
  ShareGroupCommand: 'kafka-share-groups',
  StorageTool: 'kafka-storage',
  StreamsGroupCommand: 'kafka-streams-groups',
  StreamsResetter: 'kafka-streams-application-reset',
  TopicCommand: 'kafka-topics',
  TransactionsCommand: 'kafka-transactions',
  VerifiableConsumer: 'kafka-verifiable-consumer',
  VerifiableProducer: 'kafka-verifiable-producer',
};

/** What to use instead of a class that has no equivalent with the same flags. */
const replacements: Readonly<Record<string, string>> = {
  ConsumerOffsetChecker: 'use kafka-consumer-groups.sh --describe --group GROUP',
  SimpleConsumerShell: 'use kafka-console-consumer.sh with --partition and --offset',
  ExportZkOffsets: 'use kafka-consumer-groups.sh --reset-offsets --to-current --export',
  ImportZkOffsets: 'use kafka-consumer-groups.sh --reset-offsets --from-file',
  UpdateOffsetsInZK: 'use kafka-consumer-groups.sh --reset-offsets',
  ShutdownBroker: 'use kafka-server-stop.sh',
  StateChangeLogMerger: 'use naru logs',
  JmxTool: 'there is no JMX; set metrics.port and read /metrics (docs/operations/monitoring.md)',
  ZooKeeperMain: 'use zookeeper-shell.sh',
};

export const command: Command = {
  name: 'run-class',
  summary: "Runs the command that corresponds to a Java class of Kafka's tools.",
  usage: 'kafka-run-class.sh kafka.tools.GetOffsetShell --bootstrap-server <host:port> [flags]',
  flags: {},
  isPassedThrough: true,
  actions: ['kafka.tools.GetOffsetShell', 'kafka.tools.DumpLogSegments'],
  run: async ([typed, ...rest]) => {
    if (typed === '--help') throw new InformationRequest('help');
    if (typed === undefined || typed.startsWith('-')) throw new UsageError('the first argument must be a class name');
    const name = typed.split('.').at(-1) as string;
    const tool = Object.hasOwn(toolsByClass, name) ? toolsByClass[name] : undefined;
    if (tool !== undefined) throw new Redirection([tool, ...rest]);
    if (Object.hasOwn(replacements, name)) throw new CommandError(`${name} is not available: ${replacements[name]}`);
    const similar = closest(name, Object.keys(toolsByClass));
    const fix = similar === undefined ? "run it with the script of Kafka's distribution" : `did you mean ${similar}?`;
    throw new CommandError(`${typed} is not one of Naru's tools, and Java classes cannot be loaded; ${fix}`);
  },
};
