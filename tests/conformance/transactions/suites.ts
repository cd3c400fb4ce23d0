import { join } from 'node:path';
import type { ConsumerRecord } from '@naru/client';
import { goProgram, npmPackages, pythonPackages } from '../../harness/installed.ts';
import type { KafkaRelease } from '../../harness/kafka-release.ts';
import type { CheckList } from '../check-list.ts';
import { franzGoPackage } from '../franz-go.ts';
import type { OwnSuite } from '../suite.ts';
import type { CopierProgram } from './copier.ts';
import { type CopyRun, copyThroughFaults } from './copy-run.ts';
import { brokerFaults, memberFaults, onlyMemberFaults } from './faults.ts';
import { numberOf } from './records.ts';

const drivers = join(import.meta.dirname, '..', 'drivers');
const javaOptions = ['-Xmx256m', '-XX:TieredStopAtLevel=1'];
/**
 * The group reassigns the partitions of a failed member to the other member and fences the failed member's commits
 * (KIP-447).
 */
const twoMembers = { members: 2, faults: [...brokerFaults, ...memberFaults] };
const oneMember = { members: 1, faults: [...brokerFaults, ...onlyMemberFaults] };

/** Exactly-once copies by third-party clients while brokers and members fail. */
export function transactionalKafkaStreams(release: KafkaRelease): OwnSuite {
  const run = { ...twoMembers, examine: sums };
  return suite(`streams-${release.version}`, run, () => javaProgram(release, 'ExactlyOnceSums'));
}

export function transactionalJava(release: KafkaRelease): OwnSuite {
  return suite(`java-${release.version}`, twoMembers, () => javaProgram(release, 'TransactionalCopy'));
}

/** KafkaJS does not send the member's generation with transactional offset commits. */
export const transactionalKafkaJs = suite('kafkajs', oneMember, async () => ({
  command: [process.execPath, join(drivers, 'watchdog.mjs'), join(drivers, 'transactions_kafkajs.mjs')],
  env: { CONFORMANCE_MODULES: await npmPackages('kafkajs', ['kafkajs', 'kafkajs-snappy']) },
}));

export const transactionalConfluent = suite('confluent', twoMembers, async () => ({
  command: [await pythonPackages('confluent', ['confluent-kafka']), join(drivers, 'transactions_confluent.py')],
}));

export const transactionalFranzGo = suite('franz-go', twoMembers, async () => {
  const source = join(drivers, 'franz-go', 'main.go');
  return { command: [await goProgram('franz-go', source, [franzGoPackage])] };
});

function suite(client: string, run: Omit<CopyRun, 'program'>, prepare: () => Promise<CopierProgram>): OwnSuite {
  return {
    name: `transactions-${client}`,
    runAlone: async (list) => {
      await copyThroughFaults({ ...run, program: await prepare() }, list);
      return '';
    },
  };
}

async function javaProgram(release: KafkaRelease, mainClass: string): Promise<CopierProgram> {
  const classes = await release.compile(join(drivers, `${mainClass}.java`));
  return { command: ['java', ...javaOptions, '-cp', `${classes}:${await release.classPath()}`, mainClass] };
}

/** The value is the number and the sum of all numbers of its key so far. */
function sums(output: readonly ConsumerRecord[], list: CheckList): void {
  const totals = new Map<string, number>();
  const wrong = output.filter((record) => {
    const [key, number] = [String(record.key), numberOf(record)];
    const total = (totals.get(key) ?? 0) + number;
    totals.set(key, total);
    return String(record.value) !== `${number} ${total}`;
  });
  const examples = wrong.slice(0, 5).map(({ key, value }) => `${key}=${value}`);
  list.verdict(
    'every sum is that of the input',
    wrong.length === 0,
    `${wrong.length} are wrong: ${examples.join(', ')}`,
  );
}
