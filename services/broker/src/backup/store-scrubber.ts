import { isDeepStrictEqual } from 'node:util';
import { peerMethods } from '@naru/rpc';
import { groupBy, type RateLimit, sleep, within } from '@naru/runtime';
import { entryKey, kindOf, parseObjectKey, parsePointName, relativeKey } from '../backup-core/keys.ts';
import { type Entry, isPage } from '../backup-core/manifest.ts';
import { type Check, damageOf, leadingTo } from '../backup-core/object-check.ts';
import type { SavedPartition } from '../backup-core/point.ts';
import type { Partitions } from '../backup-core/point-partitions.ts';
import { listedDamageMax, recordFindings, type Transition } from '../backup-core/transitions.ts';
import type { BackupState, Damage, ScrubPosition } from '../metadata/backup-state.ts';
import { topicById } from '../metadata/metadata-image.ts';
import type { BackupContext } from './backup-context.ts';
import { committedPoint } from './committed-point.ts';
import { IdleListing } from './idle-listing.ts';
import { activityOf, runnerOf } from './status.ts';
import { probeTimeoutMs } from './timing.ts';

// A step reads this much, or one object and `bytesPerPartition` for each partition if that is more.
const objectsMin = 64;
const bytesMin = 16 * 1_048_576;
const bytesPerPartition = 256 * 1024;
/** A request for the status waits this long for the store, and the next such check pauses for as long. */
const pointCheckMs = 1_000;
const suspectPauseMs = 1_000;
/** Between rounds, each listed object adds this much to the pause before all are read again. */
const recheckMs = 5_000;

/** One look at the committed point. */
interface Visit {
  readonly state: BackupState;
  readonly partitions: Partitions;
  readonly mayRepair: boolean;
  readonly found: Map<string, Damage>;
  repairedCount: number;
}

type Positions = Pick<BackupState, 'contentPass' | 'presencePass'>;

/**
 * Finds the unusable objects of the committed point, and asks the replicas to upload them again. What stays unusable is
 * listed in `/backup`, for the condition `backup-damaged`, for the next rounds and for expiry.
 */
export class StoreScrubber {
  readonly #context: BackupContext;
  readonly #rate: RateLimit;
  readonly #suspects = new Set<string>();
  readonly #intervalMs: () => number;
  #step: Promise<void> | undefined;
  #isCheckingPoint = false;
  readonly #listings = new WeakMap<Partitions, IdleListing>();

  /** `intervalMs` is the duration of a pass over the content. */
  constructor(context: BackupContext, rate: RateLimit, intervalMs: () => number) {
    this.#intervalMs = intervalMs;
    this.#context = context;
    this.#rate = rate;
  }

  /** Notices objects that an operator has put back, also while no rounds run. */
  async watchListed(): Promise<void> {
    const { publisher, brokerId, signal } = this.#context;
    while (!signal.aborted) {
      await publisher
        .waitUntil(({ backup }) => backup?.isEnabled === true && backup.damage !== undefined)
        .catch(() => {});
      await this.#pause(recheckMs * Math.max(1, this.#listed.length));
      const { image } = publisher;
      if (runnerOf(image, image.backup?.runnerId ?? 0) === brokerId) await this.#visit(this.#listed, 'read');
    }
  }

  /** Examines an object that this broker could not read. */
  suspect(named: string): void {
    const [key, suspects] = [relativeKey(named), this.#suspects];
    if (!parseObjectKey(key) || suspects.has(key) || suspects.size >= listedDamageMax || this.#listed.includes(key))
      return;
    if (suspects.add(key).size === 1) void this.#examineSuspects();
  }

  /** Looks for the committed point, so that a status shows its loss before the next round does. Never rejects. */
  async checkPoint(): Promise<void> {
    const state = this.#context.publisher.image.backup;
    if (this.#isCheckingPoint || !state?.isEnabled) return;
    this.#isCheckingPoint = true;
    const check = committedPoint(this.#context, state).catch((err: unknown) =>
      this.#context.logger.debug({ err }, 'could not check the latest restore point'),
    );
    void check.then(async () => {
      await this.#pause(pointCheckMs);
      this.#isCheckingPoint = false;
    });
    await within(this.#context, pointCheckMs, check);
  }

  /** Continues the passes after a round, before which `previous` was the committed point. Never rejects. */
  step(previous: string | undefined): Promise<void> {
    this.#step ??= this.#visit(this.#listed, 'repair', (visit) => this.#scrub(visit, previous)).then(() => {
      this.#step = undefined;
    });
    return this.#step;
  }

  get #listed(): string[] {
    return this.#context.publisher.image.backup?.damage?.map(({ key }) => key) ?? [];
  }

  async #examineSuspects(): Promise<void> {
    while (this.#suspects.size > 0) {
      const keys = [...this.#suspects];
      await this.#visit(keys, 'repair');
      await this.#pause(suspectPauseMs);
      for (const key of keys) this.#suspects.delete(key);
    }
  }

  async #visit(
    keys: readonly string[],
    task: 'read' | 'repair',
    scrub?: (visit: Visit) => Promise<Positions>,
  ): Promise<void> {
    const { publisher, storeOf, znode, logger, signal } = this.#context;
    const state = publisher.image.backup;
    if (state?.point === undefined) return;
    try {
      const { partitions, isLost } = await committedPoint(this.#context, state);
      const isActive = activityOf(publisher.image, state).state === 'active';
      const visit: Visit = {
        state,
        partitions,
        mayRepair: isActive && task !== 'read',
        found: new Map(),
        repairedCount: 0,
      };
      await this.#examine(visit, keys);
      const positions = await scrub?.(visit);
      // Objects are also missing if their point has expired in the meantime.
      if (isLost && publisher.image.backup?.point !== state.point) return;
      if (!isLost && visit.found.size > 0) await storeOf(state).checkIsCurrent(state.point);
      const examined = keys.filter((key) => !isLost || kindOf(key) !== 'point');
      const change = (current = state): Transition => recordFindings(current, { ...visit, examined, positions });
      if (!isDeepStrictEqual(change(publisher.image.backup).next, publisher.image.backup)) await znode.update(change);
    } catch (err) {
      if (!signal.aborted) logger.warn({ err }, 'could not check the objects of the backup');
    }
  }

  async #examine(visit: Visit, keys: readonly string[]): Promise<void> {
    for (const [partition, own] of groupBy(keys, (key) => parseObjectKey(key)?.partition ?? '')) {
      const saved = visit.partitions.get(partition);
      if (saved !== undefined) await this.#check(visit, saved, { isWanted: leadingTo(saved, own) });
    }
  }

  /** The pass over the content is slow, so a second one looks only for missing and archived objects. */
  async #scrub(visit: Visit, previous: string | undefined): Promise<Positions> {
    const { state, partitions, found } = visit;
    let { contentPass, presencePass } = state;
    if (this.#isContentDue(visit, previous)) contentPass = await this.#advance(visit, contentPass, true);
    const listing = this.#listings.get(partitions) ?? new IdleListing(partitions.size);
    this.#listings.set(partitions, listing);
    const isRequested = parsePointName(state.point ?? '')?.kind === 'requested';
    await listing.compare(this.#context.storeOf(state), isRequested, (changed) => this.#examine(visit, changed));
    let isDue = listing.isPassDue;
    // Objects are rarely lost alone, so the pass continues as long as it finds more. It starts over at most once.
    for (let endsCount = 0; isDue; ) {
      const [isFirst, before] = [presencePass === undefined, found.size + visit.repairedCount];
      presencePass = await this.#advance(visit, presencePass, false);
      const isLast = presencePass === undefined;
      listing.passed({ isFirst, isLast, isIntact: found.size + visit.repairedCount === 0 });
      if (isLast) endsCount++;
      isDue = found.size + visit.repairedCount > before && found.size < listedDamageMax && endsCount < 2;
    }
    return { contentPass, presencePass };
  }

  /** The steps of a pass have fixed times, so a restart or another runner neither adds nor delays any. */
  #isContentDue(visit: Visit, previous: string | undefined): boolean {
    let savedBytes = 0;
    for (const { sizeBytes } of visit.partitions.values()) savedBytes += sizeBytes;
    const stepMs = this.#intervalMs() / Math.ceil(savedBytes / this.#stepOf(visit).bytes);
    const [last, current] = [previous, visit.state.point].map((name) =>
      Math.floor((parsePointName(name ?? '')?.timeMs ?? 0) / stepMs),
    );
    return last !== current;
  }

  #stepOf({ partitions, state }: Visit): Record<'objects' | 'bytes', number> {
    const objects = Math.max(this.#context.runtime.hasTinyLimits ? 8 : objectsMin, partitions.size);
    const bytes = Math.max(bytesMin, bytesPerPartition * partitions.size);
    return { objects, bytes: Math.min(bytes, objects * state.objectBytes) };
  }

  /** Returns where the pass continues, or undefined at its end. */
  async #advance(visit: Visit, from: ScrubPosition | undefined, readsContent: boolean): Promise<typeof from> {
    const { partitions } = visit;
    let left = this.#stepOf(visit)[readsContent ? 'bytes' : 'objects'];
    let next: ScrubPosition | undefined;
    for (const partition of [...partitions.keys()].filter((key) => key >= (from?.partition ?? '')).sort()) {
      const isWanted = (entry: Entry): boolean => {
        if (partition === from?.partition && entry.endOffset <= from.offset) return false;
        // A witness has just found the objects of the latest round.
        if (!isPage(entry) && entry.round === visit.state.endedRound) return false;
        if (left <= 0) next ??= { partition, offset: entry.baseOffset };
        if (!isPage(entry)) left -= readsContent ? entry.sizeBytes : 1;
        return next === undefined;
      };
      const saved = partitions.get(partition) as SavedPartition;
      await this.#check(visit, saved, { isWanted, content: readsContent ? undefined : [0, 0] });
      if (next !== undefined) break;
    }
    return next;
  }

  async #check(visit: Visit, saved: SavedPartition, scope: Pick<Check, 'isWanted' | 'content'>): Promise<void> {
    const { storeOf, signal } = this.#context;
    const pace = (bytes: number): Promise<void> => this.#rate.take(bytes, signal);
    const reading = { store: storeOf(visit.state), pace, repair: async () => false };
    const repair: Check['repair'] = async (_, object) => {
      const key = entryKey(saved, object);
      if (!visit.mayRepair || visit.found.has(key)) return false;
      await this.#askReplicas(saved, object.baseOffset);
      // A replica may have written to a wrong store, so only this broker's own read counts.
      for await (const left of damageOf(saved, { ...reading, isWanted: leadingTo(saved, [key]) }))
        if (left.key === key) return false;
      visit.repairedCount++;
      return true;
    };
    for await (const damage of damageOf(saved, { ...reading, ...scope, repair })) visit.found.set(damage.key, damage);
  }

  async #askReplicas({ topicId, partition, manifest }: SavedPartition, offset: number): Promise<void> {
    const { publisher, peers, logger } = this.#context;
    for (const id of topicById(publisher.image, topicId)?.partitions[partition]?.replicas ?? []) {
      if (!publisher.image.brokers.has(id)) continue;
      const response = await peers
        .call(id, peerMethods.repairObject, { topicId, partition, manifest, offset }, probeTimeoutMs)
        .catch((err: unknown) => logger.debug({ err }, 'a replica could not repair an object of the backup'));
      if (response?.isRepaired) return;
    }
  }

  #pause(delayMs: number): Promise<void> {
    return sleep(this.#context.runtime.timers, delayMs, this.#context.signal).catch(() => {});
  }
}
