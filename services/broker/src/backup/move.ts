import { isDeepStrictEqual } from 'node:util';
import type { backup } from '@naru/rpc';
import { isObjectStoreError, objectStoreOf, sleep, within } from '@naru/runtime';
import { BackupStore } from '../backup-core/backup-store.ts';
import { unlessUnusable } from '../backup-core/document.ts';
import { type ListedPoint, parsePointName } from '../backup-core/keys.ts';
import { ancestryOf } from '../backup-core/lineage.ts';
import { isSameTerm, suspensionOf } from '../backup-core/ownership.ts';
import { besideOthers, postponeRounds, type Transition } from '../backup-core/transitions.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import { type BackupContext, problemOf } from './backup-context.ts';
import { checkSilence, lastPointsOf, pointsToHold } from './held-points.ts';
import { type CopyOptions, type Lacks, PointCopier, type Side } from './point-copier.ts';
import { probeEverywhere, withStore } from './probe.ts';
import { BackupRefusal, changedMeanwhile } from './settings.ts';

/** How long a request waits before it reports the progress. */
const waitMs = 10_000;
/** A move ends this long after the latest request for it, so that an interrupted command does not switch later. */
const leaseMs = 45_000;
/** The waits between the attempts of a request double from the first to the last. */
const retryMs = { first: 250, last: 32_000 } as const;
/** When new points have overtaken this many passes, the scheduled rounds wait for the next one. */
const overtakenPassesMax = 3;

export interface MovePlan {
  readonly url: string;
  readonly id: string;
  /**
   * `history` copies the committed point, its ancestors and the held points. `point` copies what a cluster needs of
   * a backup that is not its own. `nothing` only checks that.
   */
  readonly copies: 'history' | 'point' | 'nothing';
  readonly skipsDamage: boolean;
  readonly switched: (current: BackupState) => Transition;
}

/** The client must repeat its request. */
export class MoveUnderWay extends BackupRefusal {
  readonly progress: backup.BackupMoveProgress;

  constructor(progress: backup.BackupMoveProgress) {
    super('REQUEST_TIMED_OUT', `${progress.checkedObjects} objects are checked so far. Repeat the request to go on.`);
    this.progress = progress;
  }
}

class Overtaken extends Error {}

/**
 * Makes the backup whole in another store, beside the rounds, and switches to that store with a compare-and-set on
 * the committed point. It deletes nothing, and a move that has failed or crashed needs no cleaning up.
 */
export class Move {
  readonly #context: BackupContext;
  readonly #from: BackupState;
  readonly #plan: MovePlan;
  readonly #progress = { checkedObjects: 0, copiedBytes: 0 };
  readonly #result: Promise<BackupState>;
  #wantedUntilMs = Number.POSITIVE_INFINITY;
  #waitingCount = 0;
  #sourceProblem = 'the current store has no intact copy either';

  constructor(context: BackupContext, from: BackupState, plan: MovePlan) {
    this.#context = context;
    this.#from = from;
    this.#plan = plan;
    const target = { store: objectStoreOf(context.runtime, plan.url), id: plan.id };
    const source = { store: objectStoreOf(context.runtime, from.url), id: from.id };
    const close = (): void => {
      context.signal.removeEventListener('abort', close);
      for (const { store } of [source, target]) store.close();
    };
    context.signal.addEventListener('abort', close);
    this.#result = this.#run(source, target).finally(close);
  }

  get isWanted(): boolean {
    return !this.#context.signal.aborted && this.#context.runtime.clock.monotonicMs() < this.#wantedUntilMs;
  }

  /** Throws `MoveUnderWay` if the move takes longer. */
  async outcome(): Promise<BackupState> {
    const { runtime, brokerId } = this.#context;
    this.#wantedUntilMs = runtime.clock.monotonicMs() + leaseMs;
    this.#waitingCount++;
    const state = await within(this.#context, waitMs, this.#result).finally(() => this.#waitingCount--);
    if (state === undefined) throw new MoveUnderWay({ brokerId, ...this.#progress });
    return state;
  }

  /** Ends the move in favour of another one. Throws `BackupRefusal` if a request is waiting for it. */
  giveWay(): void {
    const problem = `The backup is being moved to ${this.#plan.url}. End that command, and try again in ten seconds.`;
    if (this.#waitingCount > 0) throw new BackupRefusal('INVALID_REQUEST', problem);
    this.#wantedUntilMs = Number.NEGATIVE_INFINITY;
  }

  async #run(current: Side, target: Side): Promise<BackupState> {
    const { znode, logger } = this.#context;
    const { url, copies } = this.#plan;
    const generation = await znode.generation();
    const source = (await this.#canCopy()) ? current : undefined;
    const history = copies === 'history' && source ? backupOf(source) : undefined;
    const foreign = copies === 'history' ? await this.#foreignPoints(backupOf(target), history) : [];
    if (copies !== 'nothing') await probeEverywhere(this.#context, this.#plan);
    if (history !== undefined && (await this.#areOneStore(history, backupOf(target))))
      return znode.update((state) => this.#plan.switched(this.#unchanged(state)));
    const options: CopyOptions = {
      context: this.#context,
      source,
      target,
      request: (call) => this.#request(call),
      progress: this.#progress,
    };
    const copier = new PointCopier(options);
    const listed = history && (await this.#request(() => history.listPoints())).map(({ name }) => name);
    const held = this.#from.held?.filter((name) => listed?.includes(name) ?? copies === 'history') ?? [];
    for (const point of held.flatMap((name) => parsePointName(name) ?? [])) {
      this.#accept(point, (await new PointCopier(options).copy(point)) ?? lackOf(point));
    }
    for (let pass = 0, copiedRound = -1; ; pass++) {
      const state = pass < overtakenPassesMax ? this.#unchanged(await znode.read()) : await this.#postponeRounds();
      const copying = this.#copyUpTo(state, copier, history, copiedRound).then((lacks) => ({ lacks }));
      while (pass >= overtakenPassesMax && !(await within(this.#context, state.intervalMs / 3, copying)))
        await this.#postponeRounds();
      const { lacks } = await copying;
      if (generation !== (await znode.generation())) throw changedMeanwhile();
      const point = parsePointName(state.point ?? '');
      copiedRound = point?.round ?? -1;
      try {
        const switched = await znode.update((latest) => {
          const checked = this.#unchanged(latest);
          if (checked.point !== state.point) throw new Overtaken();
          if (point !== undefined) this.#accept(point, lacks);
          return this.#plan.switched(besideOthers(checked, foreign));
        });
        logger.info({ url, ...this.#progress }, 'moved the backup to another store');
        return switched;
      } catch (error) {
        if (!(error instanceof Overtaken)) throw error;
      }
    }
  }

  /** Returns what the committed point lacks. */
  async #copyUpTo(
    state: BackupState,
    copier: PointCopier,
    history: BackupStore | undefined,
    copiedRound: number,
  ): Promise<Lacks | undefined> {
    const committed = parsePointName(state.point ?? '');
    if (committed === undefined) return undefined;
    // Only a recovery of the metadata goes back.
    if (committed.round < copiedRound) throw changedMeanwhile();
    const earlier = history
      ? ancestryOf(await this.#request(() => history.listPoints(copiedRound)), committed.name).reverse()
      : [parsePointName(state.complete?.name ?? '') ?? committed];
    let lacks: Lacks | undefined;
    for (const point of [...earlier.filter(({ round }) => copiedRound < round && round < committed.round), committed]) {
      lacks = await copier.copy(point);
      if (lacks?.count) this.#context.logger.warn({ point: point.name, ...lacks }, 'a copied point lacks objects');
    }
    if (history !== undefined) await copier.copyQuarantine(history);
    return lacks;
  }

  #accept(point: ListedPoint, lacks: Lacks | undefined): void {
    if (lacks !== undefined && (lacks.count === 0 || this.#plan.skipsDamage)) return;
    const { count, firstKeys } = lacks ?? lackOf(point);
    const cause = `The new store lacks ${count} of the objects of point ${point.round} (${firstKeys.join(', ')})`;
    const alternative =
      lacks === undefined
        ? "If the point is gone and 'naru backup now' cannot replace it, restore the cluster from another one, which discards the records that it lacks."
        : "'naru backup move --skip-damaged' switches without them, and gives up the records that only they have.";
    const fix = `The backup has not moved. Put intact copies into the new store, and try again. ${alternative}`;
    throw new BackupRefusal('INVALID_CONFIG', `${cause}, and ${this.#sourceProblem}. ${fix}`);
  }

  /** A store that is lost must not prevent the switch to a copy of it. */
  async #canCopy(): Promise<boolean> {
    const { url, id } = this.#from;
    if (this.#plan.copies === 'nothing') {
      this.#sourceProblem = 'a suspended backup does not write to it';
      return false;
    }
    try {
      await withStore(this.#context, url, async (store) => {
        await new BackupStore(store, id).readMarker().catch(unlessUnusable);
      });
      return true;
    } catch (error) {
      this.#sourceProblem = `the current store cannot be read: ${problemOf(error)}`;
      this.#context.logger.warn({ err: error }, 'the move cannot read the current store, and only checks the new one');
      return false;
    }
  }

  /** Another cluster may have continued the backup in the target. Returns the points to hold for it. */
  async #foreignPoints(target: BackupStore, source: BackupStore | undefined): Promise<string[]> {
    const points = await target.listPoints().catch((error: unknown) => {
      if (isObjectStoreError(error, 'no-store')) return [];
      throw error;
    });
    const { point, held = [], clusterId } = this.#from;
    const known = new Set([point, ...held, ...((await source?.listPoints()) ?? []).map(({ name }) => name)]);
    const foreign: ListedPoint[] = [];
    for (const last of lastPointsOf(points).filter(({ name }) => !known.has(name))) {
      const writer = (await target.loadPoint(last.name).catch(unlessUnusable))?.clusterId ?? clusterId;
      if (writer !== clusterId) foreign.push(last);
    }
    for (const last of foreign) checkSilence(last, this.#from, this.#context, 'choose another URL');
    return pointsToHold(target, points, (last) => !foreign.includes(last));
  }

  /** Two URLs may lead to the same objects, as after a change of the endpoint. */
  async #areOneStore(source: BackupStore, target: BackupStore): Promise<boolean> {
    const key = `probe-${Buffer.from(this.#context.runtime.random.nextBytes(8)).toString('hex')}`;
    await this.#request(() => target.put(key, new Uint8Array(1)));
    const { done } = await this.#request(() => source.list(key).next());
    await this.#request(() => target.delete(key));
    return !done;
  }

  #postponeRounds(): Promise<BackupState> {
    const { znode, runtime } = this.#context;
    return znode.update((current) => postponeRounds(this.#unchanged(current), runtime.clock.wallMs()));
  }

  /** Throws unless the committed point continues the history with which the move began. */
  #unchanged(state: BackupState | undefined): BackupState {
    this.#checkIsWanted();
    const from = this.#from;
    const isSame = state && isSameTerm(state, from) && isDeepStrictEqual(state.held ?? [], from.held ?? []);
    if (!isSame || (this.#plan.copies === 'history' && suspensionOf(state, from) !== undefined))
      throw changedMeanwhile();
    return state;
  }

  #checkIsWanted(): void {
    if (!this.isWanted) throw new BackupRefusal('REQUEST_TIMED_OUT', 'The move was interrupted. Repeat the request.');
  }

  async #request<Result>(call: () => Promise<Result>): Promise<Result> {
    const { runtime, signal } = this.#context;
    for (let delayMs: number = retryMs.first; ; delayMs *= 2) {
      this.#checkIsWanted();
      try {
        return await call();
      } catch (error) {
        if (delayMs > retryMs.last || !isObjectStoreError(error, 'unavailable')) throw error;
      }
      await sleep(runtime.timers, delayMs, signal).catch(() => {});
    }
  }
}

function backupOf({ store, id }: Side): BackupStore {
  return new BackupStore(store, id);
}

function lackOf({ name }: ListedPoint): Lacks {
  return { count: 1, firstKeys: [`points/${name}`] };
}
