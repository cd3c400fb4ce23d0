import type { Client } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { decodeRecords } from '@naru/record';
import { sleep } from '@naru/runtime';
import { decodeRecord } from '../../../services/broker/src/groups/records/group-record.ts';
import { type CommittedLog, endOf, isVisible } from '../checkers/committed-logs.ts';
import { copiesTopic } from '../checkers/copies.ts';
import { isFinished, type StoredShare, watchShareLog } from '../checkers/share-log.ts';
import { TransactionLogChecker } from '../checkers/transaction-log.ts';
import { TransactionalRecords } from '../checkers/transactional-records.ts';
import { isTransactional, type Truth } from '../checkers/truth.ts';
import { lettersTopic, queueGroup } from '../queues/parameters.ts';
import { transactionalIdOf } from '../swarm/copier.ts';
import { Copiers } from '../swarm/copiers.ts';
import { NoAnswer, TransactionCalls } from '../swarm/transaction-calls.ts';
import { require } from '../swarm/violation.ts';
import type { Backup } from './backup.ts';
import { keepsRecords } from './old-reads.ts';

interface GroupOffset {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number | undefined;
}

/** Continues the groups, the copiers and the queue of a run in a restored cluster (B6). */
export class RestoredApplications {
  readonly #backup: Backup;
  readonly #client: Client;
  readonly #transactions: TransactionLogChecker;
  readonly #copiers: Copiers | undefined;
  readonly #offsets = new Map<string, GroupOffset>();
  readonly #shares = new Map<string, StoredShare | undefined>();
  #hasSurvivors = true;

  constructor(backup: Backup, truth: Truth, client: Client, restoresCount: number) {
    const { world } = backup;
    const records = new TransactionalRecords();
    const log = new TransactionLogChecker(truth, records);
    const parameters = world.parameters.transactions;
    this.#backup = backup;
    this.#client = client;
    this.#transactions = log;
    const firstAttempt = restoresCount * 1_000_000;
    this.#copiers = parameters && new Copiers({ world, parameters, client, log, records, firstAttempt });
    watchShareLog(truth, ({ topicId, partition }, state) => this.#shares.set(`${topicId}-${partition}`, state));
    truth.watch('__consumer_offsets', ({ bytes }) => {
      for (const { key, value } of isTransactional(bytes) ? [] : decodeRecords(bytes)) {
        const record = key === null ? undefined : decodeRecord(key, value);
        if (record?.kind !== 'offset') continue;
        this.#offsets.set(`${record.group} ${record.topic}-${record.partition}`, {
          ...record,
          offset: record.value?.offset,
        });
      }
    });
  }

  /** To be called when the batches of a point have been replayed. */
  restored(): void {
    this.#transactions.restored();
  }

  /** The producers of the lost cluster are still running, and try to continue transactions whose start may be lost. */
  startSurvivors(): void {
    const { world } = this.#backup;
    const { runtime } = world.node('admin');
    world.parameters.transactions?.protocols.forEach(async (protocol, copier) => {
      const transactionalId = transactionalIdOf(copier);
      const state = this.#transactions.states.get(transactionalId);
      const calls = new TransactionCalls(world, runtime, { transactionalId, protocol });
      const offset = { group: 'survivors', topic: copiesTopic, partition: 0, offset: 0 };
      for (; state !== undefined && this.#hasSurvivors; await sleep(runtime.timers, 150)) {
        const request =
          state.status === 'ongoing'
            ? calls.end(state.producer, true).then(({ errorCode }) => errorCode)
            : calls.commitOffset(state.producer, offset);
        const errorCode = await request.catch((error: unknown) => {
          if (!(error instanceof NoAnswer)) throw error;
        });
        require(errorCode !== errorCodes.NONE, 'B6', () =>
          `${transactionalId} was ${state.status} at the point, and its producer continues after the restore`);
      }
    });
  }

  async check(): Promise<void> {
    const { sim, parameters } = this.#backup.world;
    await sim.runFor(this.#backup.parameters.intervalMs);
    await sim.complete(this.#checkGroupOffsets());
    this.#hasSurvivors = false;
    if (this.#copiers !== undefined) await this.#continueCopies(this.#copiers);
    if (parameters.queue !== undefined) await this.#drainQueue();
  }

  async #checkGroupOffsets(): Promise<void> {
    for (const [name, { group, topic, partition, offset }] of this.#offsets) {
      if (offset === undefined) continue;
      const [found] = await this.#client.admin().listGroupOffsets(group, { partitions: [{ topic, partition }] });
      require(Number(found?.offset) === offset, 'B6', () => `${name} is at ${found?.offset}, and was at ${offset}`);
      const topicId = this.#backup.world.control.topicIdOf(topic) ?? '';
      const end = endOf(this.#backup.logs.of({ topic, topicId, partition }));
      require(offset <= end, 'G5', () => `${name} is restored at ${offset}, but its log ends at ${end}`);
    }
  }

  async #continueCopies(copiers: Copiers): Promise<void> {
    const { sim } = this.#backup.world;
    const until = async (condition: () => boolean): Promise<void> => {
      await sim.runUntil(() => copiers.failure !== undefined || condition());
      if (copiers.failure !== undefined) throw copiers.failure;
    };
    copiers.start();
    const faultsEndMs = sim.nowMs + 30_000;
    const hasCopied = (): boolean => copiers.counts.commits > 6;
    await until(() => hasCopied() || sim.nowMs > faultsEndMs);
    // On a slow network, the faults can replace every copier before it commits.
    copiers.pause();
    copiers.resume();
    await until(hasCopied);
    copiers.pause();
    await until(() => copiers.isSettled);
    await sim.runFor(100);
    copiers.check();
    copiers.stopReading();
  }

  /** A new worker receives the jobs that were unfinished at the point, and no others. */
  async #drainQueue(): Promise<void> {
    const { world, logs } = this.#backup;
    const consumed = logs.all.filter(
      (log) => keepsRecords(log) && log.deletableBelow === 0 && log.topic !== lettersTopic,
    );
    if (consumed.length === 0) return;
    const atPoint = new Map(this.#shares);
    const keyOf = ({ topicId, partition }: CommittedLog): string => `${topicId}-${partition}`;
    const configs = { 'errors.deadletterqueue.group.enable': true };
    const admin = this.#client.admin();
    await world.sim.complete(
      admin.createTopics([{ name: lettersTopic, partitions: 1, replicationFactor: 3, configs }]).settled(),
    );
    const ran = new Set<string>();
    const topics = [...new Set(consumed.map(({ topic }) => topic))];
    // A job that was exhausted at the point waits for a worker that writes dead letters, as the lost workers did.
    const letters = world.parameters.queue?.workerWritesLetters === true && { deadLetter: lettersTopic };
    const worker = this.#client.worker({ groupId: queueGroup, topics, concurrency: 200, ...letters }, (record) => {
      ran.add(`${record.topic}-${record.partition}@${record.offset}`);
    });
    for (const log of consumed) {
      const state = (): StoredShare | undefined => this.#shares.get(keyOf(log));
      for (const { offset } of log.scan.records.filter(isVisible)) {
        const job = `${log.name}@${offset}`;
        if (!isFinished(state(), offset)) await world.sim.runUntil(() => isFinished(state(), offset));
        const before = atPoint.get(keyOf(log));
        if (isFinished(before, offset)) require(!ran.has(job), 'Q2', () => `${job} runs again after the restore`);
        else {
          const hasDied = before?.counts.has(offset) === true && state()?.deadOffsets.has(offset) === true;
          require(ran.has(job) || hasDied, 'Q1', () => `${job} is lost in the restore`);
        }
      }
    }
    await world.sim.complete(worker.close());
  }
}
