import { type Admin, KafkaError, type TopicPartition } from '@naru/client';
import {
  endHangingTransaction,
  type OpenTransaction,
  openTransactions,
  type TransactionFate,
  transactionFates,
} from '@naru/client/internal';
import { CommandError } from '../command.ts';
import { partitionName, partitionNames } from '../partitions.ts';

export type Outcome = 'commit' | 'abort';

export interface CheckedTransaction extends OpenTransaction {
  readonly fate: TransactionFate;
}

/** Returns the open transactions of the partitions, with what their coordinators know. */
export async function checkTransactions(
  admin: Admin,
  partitions: readonly TopicPartition[],
  isWanted: (transaction: OpenTransaction) => boolean = () => true,
): Promise<CheckedTransaction[]> {
  const describe = async (): Promise<readonly OpenTransaction[]> =>
    openTransactions(await admin.describeProducers(partitions).orThrow()).filter(isWanted);
  const before = await describe();
  if (before.length === 0) return [];
  const fateOf = await transactionFates(admin, before);
  // A transaction that has ended during the check is no longer running either.
  const stillOpen = new Set((await describe()).map(flagsOf));
  return before.filter((one) => stillOpen.has(flagsOf(one))).map((one) => ({ ...one, fate: fateOf(one) }));
}

/** Refuses an outcome that contradicts the coordinator. `isForced` overrides only a doubt. */
export function checkOutcome(transaction: CheckedTransaction, outcome: Outcome, isForced: boolean): void {
  const { fate } = transaction;
  if (fate.kind === 'unknown') {
    if (outcome === 'abort' || isForced) return;
    throw new CommandError(
      'no coordinator knows the outcome of the transaction; if you know that it was committed, add --force',
    );
  }
  const { transactionalId, state } = fate.owner;
  const subject = `the transaction belongs to transactional id '${transactionalId}'`;
  if (fate.kind === 'running') {
    const fix = `kafka-transactions.sh forceTerminateTransaction --transactionalId ${transactionalId}`;
    throw new CommandError(
      `${subject} and is not hanging (${state}): its coordinator aborts it after its timeout, or immediately with ${fix}`,
    );
  }
  const right = fate.kind === 'aborted' ? 'abort' : 'commit';
  const isDoubtful = fate.kind === 'probably-committed';
  if (outcome === right || (isDoubtful && isForced)) return;
  const override = isDoubtful ? '; if you know that it was aborted, add --force' : '';
  throw new CommandError(
    `${subject} and was ${fate.kind.replace('-', ' ')}: end it with ${commandOf(transaction, right)}${override}`,
  );
}

/**
 * A log that an unclean election has chosen can lack the marker of a transaction. Writes the markers whose outcome is
 * certain, and returns a line for each transaction that was open.
 */
export async function repairElectedLogs(admin: Admin, partitions: readonly TopicPartition[]): Promise<string[]> {
  const lines: string[] = [];
  try {
    for (const transaction of await checkTransactions(admin, partitions)) lines.push(await repair(admin, transaction));
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    const fix = 'kafka-transactions.sh find-hanging --max-transaction-timeout 0 --topic <name>';
    lines.push(
      `Could not check ${partitionNames(partitions, ', ')} for open transactions: ${error.message}. Run ${fix}`,
    );
  }
  return lines;
}

async function repair(admin: Admin, transaction: CheckedTransaction): Promise<string> {
  const { fate, start, producer } = transaction;
  const owner = fate.kind === 'unknown' ? `producer ${producer.producerId}` : `'${fate.owner.transactionalId}'`;
  const subject = `${partitionName(transaction)}: the transaction of ${owner} at offset ${start}`;
  const blocks = `${subject} is open, and blocks read_committed consumers.`;
  switch (fate.kind) {
    case 'running':
      return `${subject} is open, and its coordinator will end it.`;
    case 'committed':
    case 'aborted':
      await endHangingTransaction(admin, transaction, fate.kind === 'committed' ? 'commit' : 'abort');
      return `${subject} was ${fate.kind}. Its lost marker has been written again.`;
    case 'probably-committed':
      return `${blocks} It was probably committed. To end it, run ${commandOf(transaction, 'commit')}`;
    case 'unknown':
      return `${blocks} Its outcome is unknown. Run ${commandOf(transaction, 'abort')}, or commit with --force if it was committed.`;
  }
}

function commandOf(transaction: OpenTransaction, outcome: Outcome): string {
  return `kafka-transactions.sh ${outcome} ${flagsOf(transaction)}`;
}

function flagsOf({ topic, partition, start }: OpenTransaction): string {
  return `--topic ${topic} --partition ${partition} --start-offset ${start}`;
}
