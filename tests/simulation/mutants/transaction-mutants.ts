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
    guard: 'rows 43, 44 (KIP-890): T12',
    test: 'services/broker/src/transactions/core/transaction.test.ts',
  },
  {
    name: 'fence-without-an-abort',
    file: `${core}init-producer.ts`,
    line: "if (current.status === 'ongoing') return { kind: 'write', next: aborted(current, nowMs, claim) };",
    wrong: '',
    guard: 'row 43: T2',
    workload: 'transactions',
  },
  {
    name: 'complete-before-the-markers',
    file: coordinator,
    line: 'await this.#options.writeMarkers(prepared, signal);',
    wrong: 'void this.#options.writeMarkers(prepared, signal).catch(() => undefined);',
    guard: 'row 44: T14',
    workload: 'transactions',
  },
  {
    name: 'append-without-asking-the-coordinator',
    file: 'services/broker/src/transactions/partitions/transaction-links.ts',
    line: 'const error = await this.#ask(request, epochMin);',
    wrong: 'const error = await Promise.race([this.#ask(request, epochMin), undefined]);',
    guard: 'row 43 (KIP-890): T13',
    workload: 'transactions',
  },
  {
    name: 'read-up-to-the-high-watermark',
    file: 'services/broker/src/replication/partition.ts',
    line: "return isolation === 'read_committed' ? this.lastStableOffset : this.state.highWatermark;",
    wrong: 'return this.state.highWatermark;',
    guard: 'row 47: T4',
    workload: 'transactions',
  },
  {
    name: 'end-the-stable-part-one-record-early',
    file: 'services/broker/src/log/transactions/last-stable-offset.ts',
    line: 'return Math.min(highWatermark, firstOf(this.#undecided) ?? highWatermark);',
    wrong: 'return Math.min(highWatermark, (firstOf(this.#undecided) ?? Infinity) - 1);',
    guard: 'T16',
    workload: 'transactions',
  },
  {
    name: 'commit-the-offsets-of-an-aborted-transaction',
    file: 'services/broker/src/groups/coordinator/committed-state.ts',
    line: "if (outcome === 'commit') this.apply(record, { offset, producerId: undefined }, true);",
    wrong: 'this.apply(record, { offset, producerId: undefined }, true);',
    guard: 'row 49: T7',
    workload: 'transactions',
  },
  {
    name: 'give-out-the-last-epoch',
    file: `${core}end-transaction.ts`,
    line: 'const needsId = producer.epoch >= epochMax;',
    wrong: 'const needsId = producer.epoch > epochMax;',
    guard: 'KAFKA-19367: T10',
    test: 'services/broker/src/transactions/core/transaction.test.ts',
  },
  {
    name: 'forget-decided-transactions',
    file: coordinator,
    line: 'if (!isPrepared(loaded.ending ?? loaded)) return;',
    wrong: 'return;',
    guard: 'row 45: T18',
    test: 'tests/simulation/transactions/late-decisions.test.ts',
  },
  {
    name: 'decide-before-the-last-change-is-replicated',
    file: coordinator,
    line: "const decision = shard.isChanging(transactionalId) ? 'changing' : decide(current, producerId);",
    wrong: 'const decision = decide(current, producerId);',
    guard: 'row 45: T2, T13',
    workload: 'transactions',
  },
  {
    name: 'give-up-a-failed-load',
    file: 'services/broker/src/state-topics/shards.ts',
    line: 'this.#reloadLater(shard);',
    wrong: '',
    guard: 'liveness',
    test: 'services/broker/src/state-topics/shards.test.ts',
  },
];
