import { join } from 'node:path';
import { goProgram, mavenClassPath, pythonPackages } from '../../harness/installed.ts';
import type { OwnSuite } from '../suite.ts';
import { type FailoverRun, runThroughFailovers } from './run.ts';

const drivers = join(import.meta.dirname, '../drivers');
const goPackages = ['github.com/segmentio/kafka-go@v0.4.51', 'github.com/IBM/sarama@v1.62.0'];
const oldJava = '2.5.0';

function suite(client: string, prepare: () => Promise<string[]>, size: Partial<FailoverRun> = {}): OwnSuite {
  return {
    name: `failover-${client}`,
    runAlone: async (list) => {
      await runThroughFailovers({ command: await prepare(), members: 3, coordinatorKills: 1, ...size }, list);
      return '';
    },
  };
}

async function go(library: string): Promise<string[]> {
  return [await goProgram('go-failover', join(drivers, 'go-failover/main.go'), goPackages), library];
}

async function java(reader: string): Promise<string[]> {
  const artifacts = [`org.apache.kafka:kafka-streams:${oldJava}`, 'org.slf4j:slf4j-simple:1.7.30'];
  const classPath = await mavenClassPath(`streams-${oldJava}`, artifacts);
  return ['java', '-Xmx256m', '-XX:TieredStopAtLevel=1', '-cp', classPath, join(drivers, 'Failover.java'), reader];
}

async function aiokafka(): Promise<string[]> {
  return [await pythonPackages('aiokafka', ['aiokafka']), '-u', join(drivers, 'failover_aiokafka.py')];
}

export const failovers: readonly OwnSuite[] = [
  suite('aiokafka', aiokafka, { members: 20, coordinatorKills: 5 }),
  suite('kafka-go', () => go('kafka-go')),
  suite('sarama', () => go('sarama')),
  suite(`java-${oldJava}`, () => java('consumer')),
  suite(`streams-${oldJava}`, () => java('streams')),
];
