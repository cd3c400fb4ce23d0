import type { Mutant } from './mutant.ts';

const core = 'services/broker/src/transactions/core/';
const coordinator = 'services/broker/src/transactions/coordinator/transaction-coordinator.ts';

/** Wrong rules of transactions. */
export const transactionMutants: readonly Mutant[] = [
  {
    name: 'keep-the-epoch-after-a-transaction',
    file: `${core}end-transaction.ts`,
    line: 'producer: { id: producer.id, epoch: producer.epoch + 1 },',
    wrong: 'producer,',
    guard: 'rows 43, 44 (KIP-890): T12, by liveness',
    needsTransactions: true,
    known: { seed: 10, taken: 1 },
  },
  {
    name: 'fence-without-an-abort',
    file: `${core}init-producer.ts`,
    line: "if (current.status === 'ongoing') return { kind: 'write', next: aborted(current, nowMs, claim) };",
    wrong: '',
    guard: 'row 43: T2',
    needsTransactions: true,
    known: { seed: 10, taken: 1 },
  },
  {
    name: 'complete-before-the-markers',
    file: coordinator,
    line: 'await this.#options.writeMarkers(prepared, signal);',
    wrong: 'void this.#options.writeMarkers(prepared, signal).catch(() => undefined);',
    guard: 'row 44: T14',
    needsTransactions: true,
    known: { seed: 10, taken: 1 },
  },
  {
    name: 'append-without-asking-the-coordinator',
    file: 'services/broker/src/transactions/partitions/transaction-links.ts',
    line: 'const error = await this.#ask(request, epochMin);',
    wrong: 'const error = await Promise.race([this.#ask(request, epochMin), undefined]);',
    guard: 'row 43 (KIP-890): T13',
    needsTransactions: true,
    known: { seed: 10, taken: 1 },
  },
  {
    name: 'read-up-to-the-high-watermark',
    file: 'services/broker/src/replication/partition.ts',
    line: "return isolation === 'read_committed' ? this.lastStableOffset : this.#machine.highWatermark;",
    wrong: 'return this.#machine.highWatermark;',
    guard: 'row 47: T4',
    needsTransactions: true,
    known: { seed: 10, taken: 1 },
  },
  {
    name: 'commit-the-offsets-of-an-aborted-transaction',
    file: 'services/broker/src/groups/coordinator/committed-state.ts',
    line: "if (outcome === 'commit') this.apply(record, { offset, producerId: undefined });",
    wrong: 'this.apply(record, { offset, producerId: undefined });',
    guard: 'row 49: T7',
    needsTransactions: true,
    known: { seed: 10, taken: 1 },
  },
  {
    name: 'give-out-the-last-epoch',
    file: `${core}end-transaction.ts`,
    line: 'const needsId = producer.epoch >= epochMax;',
    wrong: 'const needsId = producer.epoch > epochMax;',
    guard: 'KAFKA-19367: T10',
    needsTransactions: true,
    known: { seed: 10, taken: 2 },
  },
  {
    name: 'forget-decided-transactions',
    file: coordinator,
    line: 'this.#continue(shard, id, transaction.ending ?? transaction);',
    wrong: '',
    guard: 'row 45: T18, by liveness',
    needsTransactions: true,
    known: { seed: 10, taken: 2 },
  },
  {
    name: 'decide-before-the-last-change-is-replicated',
    file: coordinator,
    line: "const decision = shard.isChanging(transactionalId) ? 'changing' : decide(current, producerId);",
    wrong: 'const decision = decide(current, producerId);',
    guard: 'row 45: T2, T13',
    needsTransactions: true,
    known: { seed: 10, taken: 2 },
  },
];
