import { type ListedPoint, pointName, pointsFolder } from '../backup-core/keys.ts';
import { foreignPointOf } from '../backup-core/lineage.ts';
import { type PartitionId, partitionKey } from '../backup-core/manifest.ts';
import { mayWrite } from '../backup-core/ownership.ts';
import type { NewPoint } from '../backup-core/point.ts';
import { asLoss, type Partitions } from '../backup-core/point-partitions.ts';
import { announcePoint, completeRound, failRound, suspend, type Transition } from '../backup-core/transitions.ts';
import { type BackupState, isRoundRunning } from '../metadata/backup-state.ts';
import { type BackupContext, problemOf, thisCluster } from './backup-context.ts';
import { committedPoint } from './committed-point.ts';
import { type Cut, takeCut } from './cut.ts';
import { confirmElsewhere } from './probe.ts';
import { type Parent, withReturned } from './rebuilt-point.ts';
import { runnerOf } from './status.ts';
import { Transfers } from './transfers.ts';

type Change = (current: BackupState) => Transition;

/** One round, from the moment at which `/backup` has recorded its number (row 103). */
export class Round {
  /** The partitions whose uploads have failed. No point names their objects of this round. */
  unsaved: readonly PartitionId[] = [];
  readonly #context: BackupContext;
  readonly #state: BackupState;
  readonly #kind: 'scheduled' | 'requested';
  readonly #begunMs: number;

  constructor(context: BackupContext, state: BackupState, kind: 'scheduled' | 'requested') {
    this.#context = context;
    this.#state = state;
    this.#kind = kind;
    this.#begunMs = Math.floor(context.runtime.clock.wallMs());
  }

  /** Records the outcome in `/backup` and returns the new state. Throws if it cannot be recorded. */
  async run(): Promise<BackupState> {
    const outcome = await this.#savePoint().catch((error: unknown) => this.#failure(problemOf(error)));
    const state = await this.#record(outcome);
    const point = state.point === this.#state.point ? undefined : state.point;
    const problem = state.suspension ?? state.problem;
    const { logger } = this.#context;
    if (problem === undefined) logger.info({ point }, 'saved a restore point');
    else logger.warn({ round: state.round, point, problem }, 'the backup has no complete point from this round');
    return state;
  }

  async #savePoint(): Promise<Change> {
    this.#context.memory.checkRoomForRound();
    const state = this.#state;
    const store = this.#context.storeOf(state);
    // The listing comes first, so that a store that is down delays neither acknowledgements nor removals.
    const points = await store.listPoints(state.listedRound);
    const foreign = foreignPointOf(points, state);
    if (foreign !== undefined)
      return (current) => suspend(current, `another cluster has written the point ${foreign.name}`);
    const { parent, rival } = await this.#loadParent();
    if (rival !== undefined) return (current) => suspend(current, `the cluster ${rival} has taken over the store`);
    const cut = await takeCut(this.#context, state);
    return this.#saveCut(cut, parent, points).finally(() => cut.tree.close());
  }

  async #saveCut(cut: Cut, parent: Parent, points: readonly ListedPoint[]): Promise<Change> {
    const state = this.#state;
    const { partitions, unsaved, problem } = await new Transfers(this.#context, state, cut).run(parent.partitions);
    this.unsaved = unsaved;
    const replaces = problem !== undefined && this.#mayReplace(parent, partitions);
    const point: NewPoint = {
      round: state.round,
      timeMs: cut.timeMs,
      kind: problem === undefined ? this.#kind : 'partial',
      parentHash: replaces ? parent.header?.parentHash : parent.header?.hash,
      clusterId: state.clusterId,
      partitions,
    };
    const { body, hash } = await cut.tree.encode(point);
    const name = pointName(point, hash);
    await this.#record((current) => announcePoint(current, hash, points));
    const key = pointsFolder + name;
    await this.#context.storeOf(state).put(key, body);
    // The last host commits alone only for the sake of records that would otherwise stay unsaved.
    if (!cut.isAlone || !partitions.some(({ witnessedEnd }) => witnessedEnd !== undefined))
      await confirmElsewhere(this.#context, state, cut, { writerId: this.#context.brokerId, key, hash });
    if (problem !== undefined) return this.#failure(problem, name);
    return (current) => completeRound(current, name, this.#begunMs);
  }

  /** A partial point takes the place of the previous one if they have the same records, or if enough have piled up. */
  #mayReplace(parent: Parent, partitions: Partitions): boolean {
    if (parent.header?.kind !== 'partial') return false;
    const adds = (one: Partitions, other: Partitions): boolean =>
      one.some((saved) => saved.manifest?.hash !== other.get(partitionKey(saved))?.manifest?.hash);
    const { failures, retainedPoints } = this.#state;
    return failures >= retainedPoints || !(adds(partitions, parent.partitions) || adds(parent.partitions, partitions));
  }

  /** Also writes a lost marker again. If the points of a rival are lost too, only the marker shows its takeover. */
  async #loadParent(): Promise<{ readonly parent: Parent; readonly rival: string | undefined }> {
    const { storeOf, publisher, logger } = this.#context;
    const [state, store] = [this.#state, storeOf(this.#state)];
    const { header, partitions, isLost } = await committedPoint(this.#context, state);
    const marked = await store.readMarker().catch(asLoss);
    if (marked instanceof Error) {
      // Before the first point, nothing else shows that this is the right store.
      if (state.point === undefined)
        throw new Error(`${marked.message}; check the store, and run 'naru backup resume'`);
      await store.writeMarker(state.clusterId);
      logger.error({ cause: marked.message }, 'wrote the marker of the backup again');
    }
    const parent = { header, partitions: await withReturned({ store, state, image: publisher.image }, partitions) };
    return { parent, rival: isLost && typeof marked === 'string' && marked !== state.clusterId ? marked : undefined };
  }

  /** The cause may be this broker, so the next one tries. */
  #failure(problem: string, partialPoint?: string): Change {
    const { publisher, brokerId } = this.#context;
    return (current) => failRound(current, problem, runnerOf(publisher.image, brokerId + 1), partialPoint);
  }

  async #record(change: Change): Promise<BackupState> {
    const { znode, signal } = this.#context;
    signal.throwIfAborted();
    // A snapshot that was taken during this round shows it as running.
    const cluster = await thisCluster(this.#context);
    return znode.update((current) => {
      const isOwn = current && mayWrite(current, cluster) && isRoundRunning(current, this.#state);
      if (!isOwn) throw new Error('the round was superseded');
      return change(current);
    });
  }
}
