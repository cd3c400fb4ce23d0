import { lastValue } from '../workload/transactions/transaction-history.ts';
import type { TransactionsHistory } from '../workload/transactions/transactional-clients.ts';
import { checkLogs, type ReplicaLog } from './check-logs.ts';
import { checkTransactions } from './check-transactions.ts';
import { type Violation, Violations } from './violation.ts';

/** B2: each restored log is the beginning of the lost one. B7: the restored cluster has only read the store. */
export function checkRestoredLogs(
  lost: readonly ReplicaLog[],
  restored: readonly ReplicaLog[],
  hasStoreChanged: boolean,
): Violation[] {
  const violations = new Violations();
  if (hasStoreChanged) violations.add('B7', 'the restored cluster has changed the store');
  if (restored.every(({ batches }) => batches.length === 0)) violations.add('B2', 'no records were restored');
  for (const { broker, partition, batches } of restored) {
    const original = lost.find((log) => log.partition === partition);
    const wrong = batches.find(({ digest }, index) => digest !== original?.batches[index]?.digest);
    if (wrong) violations.add('B2', `${broker} has restored another batch at ${partition}@${wrong.baseOffset}`);
  }
  return [...violations.list, ...checkLogs(restored)];
}

/**
 * B6: the usual rules hold for the reads of the restored cluster. A transaction that has committed after `earlierMs`
 * may be missing, but only as a whole, and none may appear that was aborted in the lost cluster.
 */
export function checkRestoredTransactions(
  lost: TransactionsHistory,
  restored: TransactionsHistory,
  earlierMs: number,
): Violation[] {
  const violations = new Violations();
  const committedIn = ({ reads }: TransactionsHistory): string[] =>
    reads
      .filter(({ view, value }) => view === 'committed' && value !== lastValue)
      .map(({ partition, offset, value }) => `${value} at ${partition}@${offset}`);
  for (const record of new Set(committedIn(restored)).difference(new Set(committedIn(lost)))) {
    violations.add('B6', `${record} is committed only in the restored cluster`);
  }
  const events = lost.events.filter((event) => {
    return event.kind !== 'end' || event.outcome !== 'committed' || event.atMs < earlierMs;
  });
  for (const { rule, message } of checkTransactions({ ...restored, events })) {
    violations.add(rule, `after the restore: ${message}`);
  }
  return violations.list;
}
