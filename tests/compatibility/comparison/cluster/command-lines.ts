import fc from 'fast-check';
import { seed, size } from '../probe.ts';

export interface CommandLine {
  /** The arguments of `naru`, in which `@` selects the cluster and `''` is an empty word. */
  readonly text: string;
  readonly hasStableOutput: boolean;
}

// Mistakes are made only after `|`, so that every command ends and addresses only the cluster of the test.
const withStableOutput = [
  'topics @ | --create --topic lines --partitions 1 --replication-factor 1 --config retention.ms=-1',
  'topics @ | --create --topic spare --if-not-exists',
  'topics @ | --alter --topic spare --partitions 2',
  'topics @ | --describe --topic lines',
  'topics @ | --describe --under-replicated-partitions',
  'kafka-topics.sh @ | --list --exclude-internal --command-config client.properties',
  'console-producer @ --topic lines | --file lines.txt --property parse.key=true --compression-codec gzip',
  'console-consumer @ --topic lines --partition 0 --offset 1 --max-messages 3 | --property print.key=true',
  'console-consumer @ --topic lines --group readers --from-beginning --max-messages 2',
  'get-offsets @ | --topic lines --time latest --partitions 0',
  'consumer-groups @ | --describe --group readers --offsets',
  'consumer-groups @ | --describe --group readers --state',
  'consumer-groups @ | --reset-offsets --group readers --topic lines --shift-by 1 --execute',
  'consumer-groups @ | --reset-offsets --group others --topic lines:0 --to-offset 2 --execute --export',
  'consumer-groups @ | --delete --group others',
  'configs @ | --alter --entity-type topics --entity-name spare --add-config cleanup.policy=compact',
  'configs @ | --describe --topic spare',
  'configs @ | --alter --topic spare --delete-config cleanup.policy',
  'configs @ | --alter --client shop --add-config producer_byte_rate=1000000',
  'configs @ | --describe --entity-type clients',
  'configs @ | --alter --user ada --add-config SCRAM-SHA-256=[password=secret]',
  'delete-records @ | --offset-json-file delete.json',
  'leader-election @ | --election-type preferred --topic lines --partition 0',
  'reassign-partitions @ | --generate --topics-to-move-json-file topics.json --broker-list 1',
  'reassign-partitions @ | --verify --reassignment-json-file moves.json',
  'reassign-partitions @ | --list',
  'kafka-cluster cluster-id @',
  'transactions @ | find-hanging --broker-id 1 --max-transaction-timeout 15',
  'topics @ | --delete --topic spare',
];

const others = [
  'consumer-groups @ | --list --type classic',
  'consumer-groups @ | --delete-offsets --group readers --topic lines',
  'streams-groups @ | --list',
  'streams-application-reset @ | --application-id none --input-topics lines --to-offset 1 --dry-run',
  'share-groups @ | --reset-offsets --group queue --topic lines --to-earliest --execute',
  'share-groups @ | --describe --group queue --offsets',
  'acls @ | --list --topic lines',
  'log-dirs @ | --describe --broker-list 1 --topic-list lines',
  'features @ | describe',
  'metadata-quorum @ | describe --status',
  'broker-api-versions @',
  'transactions @ | list --duration-filter 0',
  'rebalance @ --dry-run | --topic lines --throttle 1000000 --json',
  'rebalance @ --status',
  'drain @ --dry-run | 1',
  'replica-verification @ --once --topics-include lines',
  'verifiable-producer @ --topic lines --max-messages 2 | --acks -1 --value-prefix 1',
  'producer-perf-test @ --topic lines --num-records 2 --throughput -1 | --record-size 10',
  'dump-log | --files cluster/broker-1/data/lines-0/00000000000000000000.log --print-data-log --max-bytes 1000',
  'logs --data-dir cluster | --lines 1 --level info --json',
  'storage | info --config cluster/broker-1/server.properties',
  'storage | random-uuid',
  'completion | bash',
  'help | topics',
  '--version',
  'topic',
  // The verdicts on a running cluster depend on the disk and the load of the machine.
  'doctor --data-dir missing',
  'cluster status --data-dir missing',
  'cluster restart broker-9 --data-dir cluster',
];

const groupSettings = Object.entries({
  'consumer.session.timeout.ms': [1, 50_000],
  'share.session.timeout.ms': [0, 1, 50_000, 60_001],
  'share.heartbeat.interval.ms': [1, 5_000, 15_001],
  'share.record.lock.duration.ms': [999, 1_000, 15_000, 60_001, 'long'],
  'share.delivery.count.limit': [1, 2, 11, 40_000],
  'share.partition.max.record.locks': [99, 100, 4_001, 50_000],
  'share.auto.offset.reset': ['earliest', 'none', 'by_duration:PT1H', 'by_duration:P1Y'],
  'errors.deadletterqueue.topic.name': ['dlq.jobs', '__jobs', 'a/b'],
}).flatMap(([name, values]) => values.map((value) => `configs @ --alter --group tuned --add-config ${name}=${value}`));

/** Omits or repeats a flag, misspells it, or gives it a wrong value or none. */
function mistakesOf(line: string, index: number): string[] {
  const [fixed, variable] = line.split(' | ');
  if (variable === undefined) return [];
  const parts = variable.split(/ (?=--)/);
  const mistakes = parts.flatMap((part, i) => {
    const name = /^[^ ]*(?: .*?=| |$)/.exec(part)?.[0] as string;
    const values = name === part ? [] : ['0', '-1', '1.5', 'unknown', "''", ''].map((value) => name + value);
    const variants = ['', `${part} ${part}`, part.replace(/\w/, 'x'), ...values];
    return variants.map((variant) => [fixed, ...parts.with(i, variant.trim())].filter(Boolean).join(' '));
  });
  const length = Math.min(mistakes.length, 4 * size);
  const some = fc.subarray(mistakes, { minLength: length, maxLength: length });
  return fc.sample(some, { seed: 1_000 * seed + index, numRuns: 1 }).flat();
}

const lines = [...withStableOutput, ...others, ...groupSettings];
const texts = new Set([...lines.map((line) => line.replace(' |', '')), ...lines.flatMap(mistakesOf)]);

export const commandLines: readonly CommandLine[] = Array.from(texts, (text, i) => ({
  text,
  hasStableOutput: i < withStableOutput.length,
}));
