import { join } from 'node:path';
import type { KafkaRelease } from '../../harness/kafka-release.ts';
import { type Output, run } from '../../harness/processes.ts';
import type { OwnSuite } from '../suite.ts';
import { type SecuredCluster, startSecuredCluster } from './secured-cluster.ts';

const bin = join(import.meta.dirname, '..', '..', '..', 'bin');

const topics = ['kafka-topics.sh', 'org.apache.kafka.tools.TopicCommand'] as const;
const configs = ['kafka-configs.sh', 'kafka.admin.ConfigCommand'] as const;
const acls = ['kafka-acls.sh', 'org.apache.kafka.tools.AclCommand'] as const;

type Tool = readonly [script: string, mainClass: string];

/**
 * The commands run in this order. Both tools receive the same arguments, except that NAME is replaced by a different
 * name for each tool.
 */
const commands: readonly (readonly [tool: Tool, argv: string])[] = [
  [topics, '--create --topic NAME --partitions 2 --config retention.ms=3600000'],
  [topics, '--describe --topic NAME'],
  [configs, '--alter --entity-type users --entity-name NAME --add-config SCRAM-SHA-256=[iterations=8192,password=pw]'],
  [configs, '--describe --entity-type users --entity-name NAME'],
  [configs, '--alter --entity-type users --entity-name NAME --add-config producer_byte_rate=1048576'],
  [configs, '--describe --entity-type users --entity-name NAME'],
  [configs, '--alter --entity-type users --entity-name NAME --delete-config SCRAM-SHA-256,producer_byte_rate'],
  [configs, '--alter --entity-type users --entity-name NAME --delete-config SCRAM-SHA-256'],
  [configs, '--alter --entity-type users --entity-name NAME --delete-config producer_byte_rate'],
  [configs, '--describe --entity-type users --entity-name NAME'],
  [configs, '--alter --entity-type brokers --entity-name 1 --add-config log.retention.ms=86400000'],
  [configs, '--describe --entity-type brokers --entity-name 1'],
  [acls, '--add --allow-principal User:NAME --operation Read --operation Describe --topic NAME'],
  [acls, '--list --topic NAME'],
  [acls, '--remove --force --topic NAME'],
  [topics, '--delete --topic NAME'],
  [topics, '--describe --topic NAME'],
];

/** Checks that Apache Kafka's administration tools print the same output on a secured listener as Naru's tools. */
export function securityTools(release: KafkaRelease): OwnSuite {
  return {
    name: `security-tools-${release.version}`,
    runAlone: async (list) => {
      await release.classPath();
      await using cluster = await startSecuredCluster();
      for (const [tool, argv] of commands) {
        const [theirs, ours] = await Promise.all([
          askTheirs(release, cluster, tool, argv),
          askOurs(cluster, tool, argv),
        ]);
        list.verdict(`${tool[0]} ${argv}`, theirs === ours, `theirs: ${theirs}\nours: ${ours}`);
      }
      return '';
    },
  };
}

function argumentsOf({ servers, adminFile }: SecuredCluster, argv: string, name: string): readonly string[] {
  const own = argv.split(' ').map((text) => text.replace('NAME', name));
  return ['--bootstrap-server', servers.SASL_SSL, '--command-config', adminFile, ...own];
}

async function askTheirs(release: KafkaRelease, cluster: SecuredCluster, tool: Tool, argv: string): Promise<string> {
  const output = comparable(await release.java(tool[1], argumentsOf(cluster, argv, 'theirs')), 'theirs');
  // The documented difference: only Kafka's tool lists a setting that the topic inherits from the broker's file.
  return output.replace('Configs: min.insync.replicas=1,', 'Configs: ');
}

async function askOurs(cluster: SecuredCluster, tool: Tool, argv: string): Promise<string> {
  return comparable(await run(join(bin, tool[0]), argumentsOf(cluster, argv, 'ours')), 'ours');
}

/**
 * Removes the parts of the output that differ between two runs of the same tool: names, ids and the order of sets. Both
 * tools must reject the same commands, but their error messages may differ.
 */
function comparable({ status, stdout }: Output, name: string): string {
  if (status !== 0) return `rejected with status ${status}`;
  const text = stdout.replaceAll(new RegExp(`\\b${name}\\b`, 'g'), 'NAME').replaceAll(/TopicId: \S+/g, 'TopicId: …');
  const lines = text.split('\n').map((line) => line.trim());
  return JSON.stringify({ status, lines: lines.filter(Boolean).sort() });
}
