import { type backupRound, peerMethods, RpcError } from '@naru/rpc';
import { longWorkOf, type Steps, within } from '@naru/runtime';
import { objectKey } from '../backup-core/keys.ts';
import { partitionKey } from '../backup-core/manifest.ts';
import { type Pair, pairsOf } from '../backup-core/pairs.ts';
import type { SavedPartition } from '../backup-core/point.ts';
import { newPartitions, type Partitions } from '../backup-core/point-partitions.ts';
import { forEachConcurrently } from '../log/concurrently.ts';
import { type BackupState, isOutdated, isRoundRunning, keysToReplace } from '../metadata/backup-state.ts';
import { logStartOf } from '../metadata/log-start.ts';
import { isAlive } from '../metadata/metadata-image.ts';
import { isTiered } from '../metadata/tiered-topics.ts';
import { type BackupContext, partitionProblem, problemOf } from './backup-context.ts';
import { askEach, type Cut, type CutPartition } from './cut.ts';
import { spreadMsOf } from './pace.ts';
import { stalledOffset } from './participant.ts';
import { confirmElsewhere } from './probe.ts';
import { isUnknown } from './rebuilt-point.ts';
import { callTimeoutMs, partitionsPerStep, renewalMs, roundMsMin, stallMs } from './timing.ts';

/** A broker gets no more jobs in a round after this many in a row have not reached it, or its store. */
const outagesMax = 3;
/** The brokers only estimate their work. After this multiple of the planned time, they continue at full speed. */
const overrunMax = 1.5;

type Job = Omit<backupRound.SavePartitionRequest, 'round' | 'job' | 'budgetMs' | 'timeMs'>;

interface Attempt {
  readonly pair: Pair;
  /** Afterwards all saved records have had a witness, so the pair first repeats those that had none. */
  readonly confirmsAll: boolean;
}

/** The runner's side of the uploads of one round. */
export class Transfers {
  readonly #context: BackupContext;
  readonly #state: BackupState;
  readonly #cut: Cut;
  readonly #lateMs: number;
  /** By `partitionKey`. An entry is that of the parent until its partition is saved. */
  readonly #saved = newPartitions();
  readonly #unsaved: CutPartition[] = [];
  readonly #pending = new Map<CutPartition, backupRound.PartitionCut>();
  readonly #outages = new Map<number, number>();
  #jobs = 0;
  #problem: string | undefined;

  constructor(context: BackupContext, state: BackupState, cut: Cut) {
    this.#context = context;
    this.#state = state;
    this.#cut = cut;
    // Spreading must not make a point partial that would be complete at full speed.
    const budgetMs =
      Math.max(state.intervalMs, roundMsMin) + overrunMax * spreadMsOf(state, cut.timeMs, context.spreadMsMax());
    this.#lateMs = context.runtime.clock.monotonicMs() + budgetMs;
    this.#problem = cut.flaw;
  }

  /** Returns the partitions of the point, those whose uploads have failed, and why the point is partial if it is. */
  async run(
    parent: Partitions,
  ): Promise<{ partitions: Partitions; unsaved: CutPartition[]; problem: string | undefined }> {
    await longWorkOf(this.#context.runtime).run(this.#planAll(parent));
    const saving = forEachConcurrently(this.#pending.keys(), async (partition) => {
      const cause = await this.#save(partition, partition.range as backupRound.PartitionCut);
      if (cause !== undefined) this.#problem ??= partitionProblem(partition, cause);
      this.#pending.delete(partition);
    });
    await this.#keepRecordsDuring(Promise.all([saving, this.#cut.tree.completed]).then(() => true));
    return { partitions: this.#saved, unsaved: this.#unsaved, problem: this.#problem };
  }

  *#planAll(parent: Partitions): Steps {
    let count = 0;
    for (const saved of parent.values()) {
      // The absence of a topic is no evidence of its deletion.
      if (!this.#cut.image.deletedTopicIds.has(saved.topicId)) this.#saved.set(partitionKey(saved), saved);
      if (++count % partitionsPerStep === 0) yield;
    }
    for (const partition of this.#cut.partitions) {
      this.#plan(partition);
      if (++count % partitionsPerStep === 0) yield;
    }
  }

  #plan(partition: CutPartition): void {
    const { range, isExcluded } = partition;
    const key = partitionKey(partition);
    const before = this.#saved.get(key) ?? emptyAt(partition, 0);
    if (isExcluded || (range !== undefined && range.startOffset === range.endOffset)) {
      this.#saved.set(key, emptyAt(partition, (range ?? before).endOffset));
      return;
    }
    const isDue = isOutdated(this.#state, before.manifest) || keysToReplace(this.#state, partition).length > 0;
    const isSaved = range !== undefined && !isDue && !isUnknown(before.manifest) && isUnchanged(before, range);
    this.#saved.set(key, { ...before, isBehind: !isSaved });
    if (range !== undefined && (!isSaved || before.witnessedEnd !== undefined)) this.#pending.set(partition, range);
  }

  /** Returns why the partition is not saved up to the cut, or undefined if it is. */
  async #save(partition: CutPartition, cut: backupRound.PartitionCut): Promise<string | undefined> {
    const key = partitionKey(partition);
    const before = this.#saved.get(key) as SavedPartition;
    let saved = before;
    let cause = 'too few of its replicas are in sync and available for an upload and its witness';
    for (const attempt of this.#attemptsOf(partition, before)) {
      if (attempt.confirmsAll ? saved !== before : !saved.isBehind) continue;
      this.#checkRunning();
      try {
        saved = await this.#transfer(partition, cut, saved, attempt);
        cause = `its upload has reached offset ${saved.endOffset} of ${cut.endOffset}, and continues`;
      } catch (error) {
        cause = problemOf(error);
        const [uploader, witness] = attempt.pair;
        const details = { topic: partition.topic, partition: partition.partition, uploader, witness, cause };
        this.#context.logger.warn(details, 'a pair of replicas could not save a partition');
      }
    }
    // A lagging replica may have repeated only a part of the records that had no witness.
    if (before.witnessedEnd !== undefined && saved.isBehind && saved.endOffset < before.endOffset) saved = before;
    this.#saved.set(key, saved);
    if (saved.isBehind && saved.manifest?.round !== this.#state.round) this.#unsaved.push(partition);
    return saved.isBehind ? cause : undefined;
  }

  /** If the ISR has no pair, its last member saves what no witness can confirm. */
  #attemptsOf(partition: CutPartition, { witnessedEnd }: SavedPartition): Attempt[] {
    const { image, brokerIds, isAlone } = this.#cut;
    const { placement } = partition;
    const inSync = (placement.state?.isr ?? []).filter((each) => isAlive(image, each)).map(({ brokerId }) => brokerId);
    const members = inSync.filter((id) => brokerIds.includes(id) && (this.#outages.get(id) ?? 0) < outagesMax);
    const pairsAmong = (ids: number[]): Pair[] =>
      isAlone ? [] : pairsOf(placement, ids, this.#context.publisher.lastHosts);
    const pairs = pairsAmong(members);
    const lagging =
      pairs.length === 0 && this.#mayLag(partition) && !isAlone ? this.#laggingPairs(partition, members) : [];
    const isLast = pairsAmong(inSync).length === 0;
    const appending = isLast ? members.map((id): Pair => [id, id]) : witnessedEnd === undefined ? [] : pairs;
    return [
      ...[...pairs, ...lagging].map((pair) => ({ pair, confirmsAll: true })),
      ...appending.map((pair) => ({ pair, confirmsAll: false })),
    ];
  }

  async #transfer(
    partition: CutPartition,
    cut: backupRound.PartitionCut,
    before: SavedPartition,
    { pair: [uploader, witness], confirmsAll }: Attempt,
  ): Promise<SavedPartition> {
    const { lastHosts } = this.#context.publisher;
    const { local } = logStartOf(partition.placement.state);
    const redoFrom =
      confirmsAll && before.witnessedEnd !== undefined ? Math.max(before.witnessedEnd, local) : undefined;
    const job = { cut, parent: before.manifest, redoFrom };
    const upload = await this.#runJob(uploader, { ...job, upload: undefined });
    if (this.#mayLag(partition) && upload.endOffset <= Math.min(redoFrom ?? before.endOffset, cut.endOffset - 1))
      throw new Error('too few of its replicas have the unsaved records');
    const { manifest, endOffset, lastEpoch, sizeBytes } = await this.#runJob(witness, { ...job, upload });
    if (manifest !== undefined && lastHosts.get(uploader) === lastHosts.get(witness) && !this.#cut.isAlone) {
      const document = { writerId: uploader, key: objectKey(cut, manifest, 'manifest'), hash: manifest.hash };
      await confirmElsewhere(this.#context, this.#state, this.#cut, document);
    }
    const witnessedEnd = confirmsAll ? undefined : Math.min(before.witnessedEnd ?? upload.keptEnd, upload.keptEnd);
    const range = { startOffset: cut.startOffset, endOffset, isBehind: endOffset < cut.endOffset };
    return { ...before, ...range, lastEpoch, sizeBytes, manifest, witnessedEnd };
  }

  #mayLag({ topic }: CutPartition): boolean {
    return isTiered(this.#cut.image.topics.get(topic)?.config ?? new Map());
  }

  async #runJob(brokerId: number, job: Job): Promise<backupRound.Upload> {
    const { peers, runtime } = this.#context;
    const budgetMs = Math.max(0, Math.round(this.#lateMs - runtime.clock.monotonicMs()));
    const request = { ...job, round: this.#state.round, job: ++this.#jobs, budgetMs, timeMs: this.#cut.timeMs };
    try {
      for (;;) {
        const { upload } = await peers.call(brokerId, peerMethods.savePartition, request, callTimeoutMs);
        if (upload === undefined) continue;
        this.#outages.delete(brokerId);
        return upload;
      }
    } catch (error) {
      const isOutage = !(error instanceof RpcError && error.code === 'failed-precondition');
      if (isOutage) this.#outages.set(brokerId, (this.#outages.get(brokerId) ?? 0) + 1);
      throw new Error(`broker ${brokerId}: ${problemOf(error)}`, { cause: error });
    }
  }

  /** Tells the brokers repeatedly which records are still needed, and how fast they should work. */
  async #keepRecordsDuring(saving: Promise<true>): Promise<void> {
    const { clock } = this.#context.runtime;
    const latest = new Map<number, backupRound.JoinRoundResponse>();
    const begunMs = clock.monotonicMs();
    let progressedMs = begunMs;
    const renew = (): void => {
      const isStalled = clock.monotonicMs() - progressedMs >= stallMs;
      const kept = [...this.#pending.values()].map(({ topicId, partition, startOffset }) => {
        return { topicId, partition, fromOffset: isStalled ? stalledOffset : startOffset };
      });
      const { publisher, spreadMsMax } = this.#context;
      const spreadMs = spreadMsOf(publisher.image.backup ?? this.#state, this.#cut.timeMs, spreadMsMax());
      const hurries =
        clock.monotonicMs() - begunMs >= overrunMax * spreadMs ||
        [...latest.values()].some(({ isAwaited }) => isAwaited);
      const request = { round: this.#state.round, keepsAll: false, kept, spreadMs: hurries ? 0 : spreadMs };
      void askEach(this.#cut.brokerIds, async (id) => {
        const response = await this.#context.peers.call(id, peerMethods.joinRound, request, callTimeoutMs);
        if (response.steps !== latest.get(id)?.steps) progressedMs = clock.monotonicMs();
        latest.set(id, response);
      });
    };
    renew();
    while (!(await within(this.#context, renewalMs, saving))) {
      this.#checkRunning();
      renew();
    }
    renew();
  }

  /**
   * Full followers of a tiered partition can rejoin the ISR only after their records are saved. One of them therefore
   * uploads what it has, and a member of the ISR confirms that these records are committed.
   */
  #laggingPairs({ placement }: CutPartition, members: readonly number[]): Pair[] {
    const { lastHosts } = this.#context.publisher;
    return placement.replicas
      .filter((id) => !members.includes(id) && this.#cut.brokerIds.includes(id))
      .filter((id) => (this.#outages.get(id) ?? 0) < outagesMax)
      .flatMap((id) => pairsOf(placement, [id, ...members], lastHosts))
      .filter(([, witness]) => members.includes(witness));
  }

  #checkRunning(): void {
    const { publisher, signal } = this.#context;
    signal.throwIfAborted();
    if (!isRoundRunning(publisher.image.backup, this.#state)) throw new Error('the round was superseded');
  }
}

/** A leader whose records are all remote does not know the last epoch. */
function isUnchanged(saved: SavedPartition, range: backupRound.PartitionCut): boolean {
  const hasSameEpoch = range.lastEpoch < 0 || range.lastEpoch === saved.lastEpoch;
  return saved.startOffset === range.startOffset && saved.endOffset === range.endOffset && hasSameEpoch;
}

function emptyAt({ topic, topicId, partition }: CutPartition, offset: number): SavedPartition {
  const range = { startOffset: offset, endOffset: offset };
  return { topic, topicId, partition, ...range, lastEpoch: -1, sizeBytes: 0, manifest: undefined, isBehind: false };
}
