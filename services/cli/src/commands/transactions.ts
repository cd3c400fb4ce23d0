import type { Admin, TopicPartition, TransactionToAbort } from '@naru/client';
import { endHangingTransaction, type OpenTransaction, openTransactions, transactionFates } from '@naru/client/internal';
import { type Command, CommandError } from '../command.ts';
import { withClient } from '../connection.ts';
import { parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { partitionName, partitionNames, sortedPartitions } from '../partitions.ts';
import { tabbedTable } from '../table.ts';
import {
  type Action,
  actionNames,
  actionOf,
  flags,
  required,
  type ValueFlag,
  type Values,
} from '../transactions/flags.ts';
import { checkOutcome, checkTransactions, type Outcome } from '../transactions/hanging.ts';

const minuteMs = 60_000;
const epochMax = 32_767;

export const command: Command<typeof flags> = {
  name: 'transactions',
  summary: 'Lists and describes transactions, finds hanging ones and ends them.',
  usage:
    'kafka-transactions.sh --bootstrap-server <host:port> list|describe|describe-producers|abort|commit|find-hanging|forceTerminateTransaction [flags]',
  flags,
  positionalMax: 1,
  actions: actionNames,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 1);
    const work = actions[actionOf(positional[0], values)](values);
    await withClient(values, {}, (client) => work(client.admin()));
    return 0;
  },
};

/** Each action validates its flags first, and then returns the function that needs a connection. */
const actions: { readonly [Name in Action]: (values: Values) => (admin: Admin) => Promise<void> } = {
  list,
  describe,
  'describe-producers': describeProducers,
  abort: (values) => end(values, 'abort'),
  commit: (values) => end(values, 'commit'),
  'find-hanging': findHanging,
  forceTerminateTransaction: forceTerminate,
};

function list(values: Values) {
  const duration = values['duration-filter'];
  const durationMs = duration === undefined ? undefined : wholeNumber('duration-filter', duration, -1);
  const pattern = values['transactional-id-pattern'];
  return async (admin: Admin): Promise<void> => {
    const listed = await admin.listTransactions({ durationMs, pattern });
    const rows = listed.map((one) => [one.transactionalId, one.coordinator, one.producerId, one.state]);
    print(['TransactionalId', 'Coordinator', 'ProducerId', 'TransactionState'], rows);
  };
}

function describe(values: Values) {
  const transactionalId = required(values, 'transactional-id', 'transactionalId');
  return async (admin: Admin): Promise<void> => {
    const found = await describeOne(admin, transactionalId);
    const startedMs = (found.startedAt ?? found.lastStartedAt)?.getTime();
    const header = ['CoordinatorId', 'TransactionalId', 'ProducerId', 'ProducerEpoch', 'TransactionState'];
    const ofOpen = ['TransactionTimeoutMs', 'CurrentTransactionStartTimeMs', 'TransactionDurationMs'];
    const row = [found.coordinator, transactionalId, found.producerId, found.producerEpoch, found.state];
    const times = [found.timeoutMs, startedMs ?? 'None', startedMs === undefined ? 'None' : Date.now() - startedMs];
    const partitions = partitionNames(found.partitions, ',');
    print([...header, ...ofOpen, 'TopicPartitions'], [[...row, ...times, partitions]]);
  };
}

async function describeOne(admin: Admin, transactionalId: string) {
  const [found] = await admin.describeTransactions([transactionalId]).settled();
  if (found !== undefined && found.error === undefined) return found;
  throw new CommandError(`transactional id '${transactionalId}': ${found?.error?.message ?? 'no response'}`);
}

function describeProducers(values: Values) {
  const partition = partitionOf(values);
  const brokerId = optionalNumber(values, 'broker-id');
  return async (admin: Admin): Promise<void> => {
    if (brokerId !== undefined) await checkBroker(admin, brokerId);
    const described = await admin.describeProducers([partition], { brokerId }).orThrow();
    const rows = described.flatMap(({ producers }) =>
      producers.map((one) => [
        one.producerId,
        one.producerEpoch,
        one.coordinatorEpoch ?? -1,
        one.lastSequence,
        one.lastActiveAt.getTime(),
        one.transactionStart ?? 'None',
      ]),
    );
    const header = ['ProducerId', 'ProducerEpoch', 'LatestCoordinatorEpoch', 'LastSequence', 'LastTimestamp'];
    print([...header, 'CurrentTransactionStartOffset'], rows);
  };
}

/** Ends a hanging transaction in one partition. */
function end(values: Values, outcome: Outcome) {
  const partition = partitionOf(values);
  if (outcome === 'commit') required(values, 'start-offset');
  const start = optionalNumber(values, 'start-offset');
  const named = start === undefined ? namedTransaction(values, partition) : undefined;
  const isMeant = (one: OpenTransaction): boolean =>
    named === undefined ? one.start === BigInt(start ?? -1) : one.producer.producerId === named.producerId;
  return async (admin: Admin): Promise<void> => {
    const [found] = await checkTransactions(admin, [partition], isMeant);
    if (found !== undefined) checkOutcome(found, outcome, values.force === true);
    if (named !== undefined) return admin.abortTransaction(named);
    if (found !== undefined) return endHangingTransaction(admin, found, outcome);
    const where = `starting at offset ${start} on partition ${partitionName(partition)}`;
    throw new CommandError(`Could not find any open transactions ${where}`);
  };
}

function namedTransaction(values: Values, partition: TopicPartition): TransactionToAbort {
  const producerId = optionalNumber(values, 'producer-id');
  if (producerId === undefined) {
    throw new UsageError('name the transaction by --start-offset, or by --producer-id with both epochs');
  }
  return {
    ...partition,
    producerId,
    producerEpoch: wholeNumber('producer-epoch', required(values, 'producer-epoch'), 0, epochMax),
    coordinatorEpoch: wholeNumber('coordinator-epoch', required(values, 'coordinator-epoch'), 0, 2 ** 31 - 1),
  };
}

function findHanging(values: Values) {
  const { topic } = values;
  const brokerId = optionalNumber(values, 'broker-id');
  const partition = optionalNumber(values, 'partition');
  const minutes = optionalNumber(values, 'max-transaction-timeout') ?? 15;
  if (topic === undefined && partition !== undefined) throw new UsageError('--partition needs --topic');
  if (topic === undefined && brokerId === undefined) {
    throw new UsageError('find-hanging needs --topic or --broker-id, which limits the search');
  }
  return async (admin: Admin): Promise<void> => {
    if (brokerId !== undefined) await checkBroker(admin, brokerId);
    const topics = await admin.describeTopics(topic === undefined ? undefined : [topic]).orThrow();
    const searched = topics.flatMap((one) => {
      const partitions = 'partitions' in one ? one.partitions : [];
      return partitions
        .filter((each) => partition === undefined || each.partition === partition)
        .filter(({ replicas }) => brokerId === undefined || replicas.includes(brokerId))
        .map((each) => ({ topic: one.name, partition: each.partition }));
    });
    if (searched.length === 0 && partition !== undefined) {
      throw new CommandError(`${topic}-${partition} does not exist${brokerId === undefined ? '' : ' on this broker'}`);
    }
    const described = await admin.describeProducers(searched, { brokerId }).orThrow();
    const beforeMs = Date.now() - minutes * minuteMs;
    const late = openTransactions(described).filter(({ producer }) => producer.lastActiveAt.getTime() < beforeMs);
    const fateOf = await transactionFates(admin, late);
    printHanging(late.filter((one) => fateOf(one).kind !== 'running'));
  };
}

function printHanging(hanging: readonly OpenTransaction[]): void {
  const header = ['Topic', 'Partition', 'ProducerId', 'ProducerEpoch', 'CoordinatorEpoch', 'StartOffset'];
  const rows = sortedPartitions(hanging).map(({ topic, partition, producer, start }) => {
    const { producerId, producerEpoch, coordinatorEpoch = -1, lastActiveAt } = producer;
    const lastMs = lastActiveAt.getTime();
    const minutes = Math.floor((Date.now() - lastMs) / minuteMs);
    return [topic, partition, producerId, producerEpoch, coordinatorEpoch, start, lastMs, minutes];
  });
  print([...header, 'LastTimestamp', 'Duration(min)'], rows);
}

function forceTerminate(values: Values) {
  const transactionalId = required(values, 'transactionalId', 'transactional-id');
  return async (admin: Admin): Promise<void> => {
    // The brokers would otherwise create an unknown transactional ID.
    await describeOne(admin, transactionalId);
    await admin.forceTerminateTransaction(transactionalId);
  };
}

function partitionOf(values: Values): TopicPartition {
  return { topic: required(values, 'topic'), partition: wholeNumber('partition', required(values, 'partition'), 0) };
}

function optionalNumber(values: Values, name: ValueFlag): number | undefined {
  const text = values[name];
  return text === undefined ? undefined : wholeNumber(name, text, 0);
}

async function checkBroker(admin: Admin, brokerId: number): Promise<void> {
  const running = (await admin.describeCluster()).brokers.map(({ id }) => id);
  if (running.includes(brokerId)) return;
  throw new CommandError(`broker ${brokerId} is not running; the running brokers are ${running.join(', ')}`);
}

function print(header: readonly string[], rows: readonly (readonly (string | number | bigint)[])[]): void {
  process.stdout.write(tabbedTable([header, ...rows].map((row) => row.map(String))));
}
