import type { backup } from '@naru/rpc';
import { isObjectStoreError, parseStoreUrl, within } from '@naru/runtime';
import { BackupStore } from '../backup-core/backup-store.ts';
import { BackupObjectError, hashOf } from '../backup-core/document.ts';
import { type ListedPoint, parsePointName } from '../backup-core/keys.ts';
import { ancestryOf, foreignPointOf } from '../backup-core/lineage.ts';
import { mayWrite, type Owner, suspensionOf } from '../backup-core/ownership.ts';
import * as transitions from '../backup-core/transitions.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import { dependsOnStore } from '../metadata/tiered-topics.ts';
import { type BackupContext, thisCluster } from './backup-context.ts';
import { checkSilence, heldWith, pointsToHold } from './held-points.ts';
import { Move, type MovePlan, MoveUnderWay } from './move.ts';
import { probeEverywhere, withStore } from './probe.ts';
import { BackupRefusal, changedMeanwhile, checkNotTiered, checkUrlLength, settingsAfter } from './settings.ts';
import { activityOf, statusOf } from './status.ts';
import type { StoreScrubber } from './store-scrubber.ts';

/** Below the usual timeout of a client, so that the operator sees the cause. */
const requestMsMax = 25_000;
const besideOriginal = "To keep both clusters, run 'naru backup move URL' instead";
const dependence =
  "tiered topics lose their remote records if another cluster expires their point, unless 'naru backup move URL' has given this cluster a store of its own";

/** The changes that an operator makes. The methods throw `BackupRefusal`, `CoordinatorError` and `ObjectStoreError`. */
export class BackupAdministration {
  readonly #context: BackupContext;
  readonly #scrubber: StoreScrubber;
  /** The move that this broker runs, until a request has received its outcome. */
  #move: { readonly key: string; readonly work: Move } | undefined;

  constructor(context: BackupContext, scrubber: StoreScrubber) {
    this.#scrubber = scrubber;
    this.#context = context;
  }

  /** Waits for a change, or for `describe`, within a deadline. */
  async statusAfter(change: Promise<BackupState | undefined>): Promise<Description> {
    const { publisher, runtime } = this.#context;
    const done = await within(
      this.#context,
      requestMsMax,
      change.then((state) => ({ state })),
    );
    if (!done) throw new BackupRefusal('REQUEST_TIMED_OUT', 'The coordinators or the store did not respond in time.');
    const status = done.state && statusOf(publisher.image, runtime.clock.wallMs(), done.state);
    const heldPoints = done.state?.held?.flatMap((name) => parsePointName(name) ?? []) ?? [];
    if (status?.state !== 'suspended' || !this.#isTiered()) return { status, heldPoints };
    return { status: { ...status, problem: `${status.problem}; ${dependence}` }, heldPoints };
  }

  /** Without the coordinators, the last known state is the best answer. */
  async describe(): Promise<BackupState | undefined> {
    await this.#scrubber.checkPoint();
    return this.#context.znode.read().catch(() => this.#context.publisher.image.backup);
  }

  async enable(request: backup.EnableBackupRequest): Promise<BackupState> {
    const { znode, publisher, runtime, brokerId } = this.#context;
    const owner = await thisCluster(this.#context);
    const before = await znode.read();
    const { url, retainedPoints } = settingsAfter(request, before, publisher.image);
    const needsMove = (state: BackupState): boolean => this.#isTiered() && !isSamePlace(state.url, url);
    const continuing = (current: BackupState): transitions.Transition =>
      transitions.configure(current, settingsAfter(request, current, publisher.image), this.#nowMs);
    const isOwn = before !== undefined && suspensionOf(before, owner) === undefined;
    // A copy that is behind has only the marker, and one of the backup's own folder has only the point.
    if (
      before &&
      needsMove(before) &&
      ((await this.#isAt(url, { id: before.id })) || (await this.#isAt(url, before)))
    ) {
      const copies = isOwn ? 'history' : 'nothing';
      return this.#moved(request, before, { url, id: before.id, copies, skipsDamage: false, switched: continuing });
    }
    const continued = before && (before.url === url || (await this.#isAt(url, before))) ? before : undefined;
    const id = continued?.id ?? Buffer.from(runtime.random.nextBytes(8)).toString('hex');
    if (before !== continued) checkNotTiered(publisher.image, 'start again in another store');
    // A full store fails the probe, and fewer points are the remedy.
    const freesSpace = before?.isEnabled && before.url === url && retainedPoints < before.retainedPoints;
    if (continued === undefined) await this.#probeNew(url, id);
    else if (isOwn && !freesSpace) await probeEverywhere(this.#context, { url, id });
    return znode.update((current) => {
      if (current?.id !== before?.id || (current && needsMove(current))) throw changedMeanwhile();
      if (current?.id === id) return continuing(current);
      const settings = settingsAfter(request, current, publisher.image);
      return transitions.create(current, { id, ...settings, ...owner, runnerId: brokerId }, this.#nowMs);
    });
  }

  /** Copies the backup to another store and continues it there. A suspended cluster gets a backup of its own. */
  async move(request: backup.MoveBackupRequest): Promise<BackupState> {
    const { url, skipDamaged: skipsDamage } = request;
    checkUrlLength(url);
    const owner = await thisCluster(this.#context);
    const before = await this.#context.znode.read();
    if (!before?.isEnabled) throw notEnabled();
    const moved = (state: BackupState): transitions.Transition => transitions.move(state, url, this.#nowMs);
    if (mayWrite(before, owner)) {
      if (before.url === url) return before;
      return this.#moved(request, before, { url, id: before.id, copies: 'history', skipsDamage, switched: moved });
    }
    if (before.clusterId === owner.clusterId && before.generation !== owner.generation) {
      const cause = 'The metadata was recovered, so the store may have later points of this cluster.';
      throw new BackupRefusal('INVALID_REQUEST', `${cause} Run 'naru backup resume' first.`);
    }
    if (isSamePlace(before.url, url))
      throw new BackupRefusal('INVALID_CONFIG', 'This is the store of the suspended backup. Choose another URL.');
    // No other cluster writes below this id, wherever the URL leads, and a repeated request finds its objects again.
    const id = hashOf(Buffer.from(before.id + owner.clusterId)).slice(0, 16);
    const switched: MovePlan['switched'] = (state) => transitions.fork(state, { ...owner, url, id }, this.#nowMs);
    return this.#moved(request, before, { url, id, copies: 'point', skipsDamage, switched });
  }

  async disable(): Promise<BackupState | undefined> {
    const { znode, publisher } = this.#context;
    const before = await znode.read();
    if (!before?.isEnabled) return before;
    return znode.update((current = before) => {
      checkNotTiered(publisher.image, 'be disabled');
      return transitions.disable(current);
    });
  }

  requestPoint(): Promise<BackupState> {
    const { znode, publisher } = this.#context;
    return znode.update((current) => {
      if (!current?.isEnabled) throw notEnabled();
      const { state, problem } = activityOf(publisher.image, current);
      if (state === 'active') return transitions.requestRound(current);
      const fix = "If no other cluster uses it, run 'naru backup resume'.";
      throw new BackupRefusal('INVALID_REQUEST', `The backup is ${state}: ${problem}. ${fix}`);
    });
  }

  async resume({ force }: backup.ResumeBackupRequest): Promise<BackupState> {
    const { znode, storeOf } = this.#context;
    const owner = await thisCluster(this.#context);
    const located = await znode.read();
    if (!located?.isEnabled) throw notEnabled();
    const store = storeOf(located);
    const points = await store.listPoints();
    const before = { ...((await znode.read()) ?? located), point: located.point };
    // After a recovery of the metadata, the store may have later points of this cluster than `/backup` knows.
    const isRecovered = before.clusterId === owner.clusterId && before.generation !== owner.generation;
    const parent = await parentFor(store, points, before, { isRecovered, force, isTiered: this.#isTiered() });
    const foreign = before.clusterId === owner.clusterId ? foreignPointOf(points, before) : points.at(-1);
    if (!force && foreign !== undefined && !(isRecovered && foreign === parent))
      checkSilence(foreign, before, this.#context, `use --force if it is certainly gone. ${besideOriginal}`);
    await probeEverywhere(this.#context, before);
    const complete = ancestryOf(points, parent?.name).find(({ kind }) => kind !== 'partial');
    const isOwn = ({ name, round, hash }: ListedPoint): boolean =>
      before.clusterId === owner.clusterId &&
      (name === parent?.name || round <= before.listedRound || before.written.includes(hash));
    const held = (await pointsToHold(store, points, isOwn)).filter((name) => points.some((each) => each.name === name));
    return znode.update((current) => {
      if (current?.id !== before.id || !current.isEnabled) throw changedMeanwhile();
      // A point that was committed in the meantime is the better parent.
      const chosen = current.point === before.point ? { point: parent?.name, complete } : undefined;
      const takeover = { owner, listedRound: points.at(-1)?.round ?? 0, held, parent: chosen };
      return transitions.resume(current, takeover, this.#nowMs);
    });
  }

  /** Exempts the points of a round from expiry, for a cluster that is restored from them. */
  async hold(round: number): Promise<BackupState> {
    const { znode, storeOf } = this.#context;
    const owner = await thisCluster(this.#context);
    const before = await znode.read();
    if (before === undefined) throw notEnabled();
    const points = await storeOf(before).listPoints();
    return znode.update((current) => {
      checkExpiresPoints(current, owner);
      if (current.point === before.point) return transitions.hold(current, heldWith(round, points, current));
      throw new BackupRefusal('REQUEST_TIMED_OUT', 'A point was saved during the request. Try again.');
    });
  }

  /** Lets the held points of a round expire like any other. Records that only they have are then lost. */
  async giveUp(round: number): Promise<BackupState> {
    const owner = await thisCluster(this.#context);
    return this.#context.znode.update((current) => {
      checkExpiresPoints(current, owner);
      const held = current.held?.map((name) => parsePointName(name)?.round) ?? [];
      if (held.includes(round)) return transitions.giveUp(current, round);
      const rounds = held.join(', ') || 'none';
      throw new BackupRefusal('INVALID_REQUEST', `The point ${round} is not held. The held points are: ${rounds}.`);
    });
  }

  /** Starts the move, unless the request repeats the one that has started it. */
  async #moved(request: object, from: BackupState, plan: MovePlan): Promise<BackupState> {
    const key = JSON.stringify([request, from.url, from.enabledMs]);
    if (this.#move?.key !== key || !this.#move.work.isWanted) {
      this.#move?.work.giveWay();
      this.#move = { key, work: new Move(this.#context, from, plan) };
    }
    try {
      return await this.#move.work.outcome();
    } catch (error) {
      if (error instanceof MoveUnderWay) throw error;
      this.#move = undefined;
      // A client that has lost its connection may have started the same move on another broker.
      const state = await this.describe();
      if (state?.url === plan.url && state.id === plan.id) return state;
      throw error;
    }
  }

  #isTiered(): boolean {
    return [...this.#context.publisher.image.topics.values()].some(dependsOnStore);
  }

  /** Whether another URL leads to the same backup, as after a change of the endpoint. */
  async #isAt(
    url: string,
    { id, point }: { readonly id: string; readonly point?: string | undefined },
  ): Promise<boolean> {
    try {
      await withStore(this.#context, url, (store) => new BackupStore(store, id).checkIsCurrent(point));
      return true;
    } catch (error) {
      if (error instanceof BackupObjectError || isObjectStoreError(error, 'no-store')) return false;
      throw error;
    }
  }

  async #probeNew(url: string, id: string): Promise<void> {
    try {
      await probeEverywhere(this.#context, { url, id });
    } catch (error) {
      // A marker that stays only shows a backup without points.
      withStore(this.#context, url, (store) => new BackupStore(store, id).deleteMarker()).catch(() => {});
      throw error;
    }
  }

  get #nowMs(): number {
    return this.#context.runtime.clock.wallMs();
  }
}

type Description = Pick<backup.BackupResponse, 'status' | 'heldPoints'>;

function checkExpiresPoints(state: BackupState | undefined, owner: Owner): asserts state is BackupState {
  if (state === undefined) throw notEnabled();
  if (suspensionOf(state, owner) === undefined) return;
  throw new BackupRefusal('INVALID_REQUEST', 'The backup is suspended. Ask the cluster that saves the points.');
}

/** Whether two URLs differ at most in their timeouts. */
function isSamePlace(...urls: readonly [string, string]): boolean {
  const [first, second] = urls.map((url) => JSON.stringify({ ...parseStoreUrl(url), url: '', timeoutMs: 0 }));
  return first === second;
}

/** The latest usable point whose records are those of this cluster. */
async function parentFor(
  store: BackupStore,
  points: readonly ListedPoint[],
  state: BackupState,
  { isRecovered, isTiered, force }: Readonly<Record<'isRecovered' | 'isTiered' | 'force', boolean>>,
): Promise<ListedPoint | undefined> {
  const committed = parsePointName(state.point ?? '');
  const own = committed === undefined ? [] : ancestryOf([...points, committed], committed.name);
  const later = isRecovered ? points.filter(({ round }) => round > (committed?.round ?? 0)).reverse() : [];
  for (const point of [...later, ...own]) {
    // A round rebuilds a lost point, whereas an earlier one may lack remote records.
    if (isTiered && point === own[0]) return point;
    try {
      const { clusterId } = await store.loadPoint(point.name);
      if (own.includes(point) || clusterId === state.clusterId) return point;
    } catch (error) {
      if (!(error instanceof BackupObjectError)) throw error;
      if (force || !isTiered) continue;
      const fix = 'Put the object back, or use --force to give up the remote records that no earlier point has.';
      throw new BackupRefusal('INVALID_REQUEST', `Tiered topics depend on a point, but ${error.message}. ${fix}`);
    }
  }
  return undefined;
}

function notEnabled(): BackupRefusal {
  return new BackupRefusal('INVALID_REQUEST', "The backup is not enabled. Run 'naru backup enable' first.");
}
