import { type BackupState, decodeBackupState, parsePointName } from '@naru/broker/backup';
import type { SeededRandom, SimulatedBucket } from '@naru/runtime/simulated';
import { LostObjects } from '../backup/lost-objects.ts';
import { storedKeysOf } from '../backup/stored-objects.ts';
import { churnTopic } from '../swarm/churn.ts';
import { require } from '../swarm/violation.ts';
import { idOf, type World } from '../swarm/world.ts';
import type { CommittedLogs } from './committed-logs.ts';
import { type CheckedPoint, checkPoint } from './restore-points.ts';
import type { Replica } from './truth.ts';

/** Checks B1, B2, B7 and B8 on the committed `/backup`, the objects in the store and the starts of the local logs. */
export class BackupChecker {
  /** The committed points, oldest first. */
  readonly points: CheckedPoint[] = [];
  state: BackupState | undefined;
  /** The keys that the held points of other histories need. */
  heldKeys = new Set<string>();
  /** Set while the cluster is a restored one that no operator has resumed. */
  isSuspended = false;
  /** How often a replica has removed records that are still retained. */
  offloads = 0;
  /** The brokers that have used a wrong store. */
  readonly deceived = new Set<string>();
  readonly #world: World;
  readonly #logs: CommittedLogs;
  readonly #lost: LostObjects;
  #nextLoss: SeededRandom | undefined;
  readonly #localEnds = new WeakMap<Replica, number>();
  readonly #localStarts = new WeakMap<Replica, number>();
  /** Checks run after the event, where the product cannot catch their errors. */
  readonly #deferred: (() => void)[] = [];

  constructor(world: World, logs: CommittedLogs, bucket: SimulatedBucket) {
    this.#world = world;
    this.#logs = logs;
    this.#lost = new LostObjects(bucket);
    world.control.listenToTree(({ znodes }) => {
      const znode = znodes.get('/backup');
      if (znode !== undefined) this.#changed(decodeBackupState(znode.path, znode.data));
    });
  }

  /** The points that must not have expired, oldest first. */
  get retained(): CheckedPoint[] {
    const scheduled = this.points.filter(({ kind }) => kind === 'scheduled');
    const horizon = scheduled.at(-(this.state?.retainedPoints ?? 0))?.round ?? 0;
    return this.points.filter(({ round, kind, parentHash }, index) => {
      const next = this.points[index + 1];
      const isReplaced = kind === 'partial' && next?.kind === 'partial' && next.parentHash === parentHash;
      return round >= horizon && !isReplaced;
    });
  }

  get #objects(): ReadonlyMap<string, Buffer> {
    return this.#lost.intactObjects;
  }

  loseAtNextPoint(random: SeededRandom): void {
    this.#nextLoss = random;
  }

  endLosses(): void {
    this.#nextLoss = undefined;
    this.#lost.putBack();
  }

  /** To be called when a broker sends a request that changes the store. */
  requested(brokerId: number, method: 'put' | 'delete', key: string): void {
    this.#deferred.push(() => {
      require(!this.isSuspended, 'B7', () => `b${brokerId} is suspended, and requests to ${method} ${key}`);
      const point = method === 'delete' ? this.retained.find(({ objects }) => objects.has(key)) : undefined;
      require(point === undefined, 'B2', () => `b${brokerId} deletes ${key}, which ${point?.name} needs`);
      require(method === 'put' || !this.heldKeys.has(key), 'B2', () => `b${brokerId} deletes ${key} of a held point`);
    });
  }

  afterEvent(host: string | undefined): void {
    if (this.#deferred.length > 0) for (const check of this.#deferred.splice(0)) check();
    if (!host?.startsWith('b')) return;
    for (const { partition } of this.#world.brokers.get(idOf(host))?.replicas.hosted ?? []) {
      if (partition !== undefined) this.#checkLocalStart(host, partition);
    }
  }

  /** A restore may choose any point that is listed, even one whose runner failed before the commit. */
  checkListedPoints(): CheckedPoint[] {
    const horizon = this.retained[0]?.round ?? 0;
    const keys = [...this.#objects.keys()].filter((key) => {
      const name = key.split('/')[2] ?? '';
      // A held point has the records of another history, and was checked against that one.
      return (parsePointName(name)?.round ?? -1) >= horizon && !this.state?.held?.includes(name);
    });
    return keys.map((key) => checkPoint(key, this.#objects, this.#logs));
  }

  #changed(state: BackupState): void {
    const held = this.isSuspended ? [] : (state.held ?? []);
    this.heldKeys = new Set(held.flatMap((name) => storedKeysOf(this.#objects, state.id, name)));
    this.state = state;
    if (state.point === undefined || state.point === this.points.at(-1)?.name) return;
    const point = checkPoint(`${state.id}/points/${state.point}`, this.#objects, this.#logs);
    for (const before of this.points.at(-1)?.partitions ?? []) {
      const { topic, topicId, partition, endOffset } = before;
      const now = point.partitions.find((saved) => saved.topicId === topicId && saved.partition === partition);
      require(now === undefined ? topic === churnTopic : now.endOffset >= endOffset, 'B1', () =>
        `${topic}-${partition} was saved up to ${endOffset}, and in round ${point.round} up to ${now?.endOffset}`);
    }
    if (this.#nextLoss !== undefined) this.#lost.strike(state.id, point, this.points.at(-1), this.#nextLoss);
    this.#nextLoss = undefined;
    this.points.push(point);
    const stored = this.#objects;
    for (const { name, objects } of this.retained) {
      const lost = objects.keys().find((key) => !stored.has(key));
      require(lost === undefined, 'B2', () => `the retained point ${name} has lost ${lost}`);
    }
  }

  /** Row 106: the store must hold the retained records below the local log, and the ends of their transactions. */
  #checkLocalStart(host: string, replica: Replica): void {
    const start = replica.log.logStartOffset;
    const before = this.#localStarts.get(replica);
    const endBefore = this.#localEnds.get(replica) ?? 0;
    this.#localEnds.set(replica, replica.log.logEndOffset);
    if (start === before) return;
    this.#localStarts.set(replica, start);
    const log = this.#logs.of({ topic: replica.topic, topicId: replica.topicId, partition: replica.index });
    // A log that opens with a later start has lost files, and is repaired.
    if (before === undefined || start <= log.deletableBelow) return;
    const saved = this.points.flatMap(({ partitions }) => partitions).findLast((each) => this.#logs.of(each) === log);
    const savedEnd = saved?.endOffset ?? 0;
    const stableEnd = log.scan.openAt(savedEnd)[0]?.firstOffset ?? savedEnd;
    require(this.#world.parameters.backup?.topicSettings !== undefined && start <= stableEnd, 'B1', () =>
      `${host} removes ${log.name} below ${start}; it is saved up to ${savedEnd}, and stable up to ${stableEnd}`);
    this.offloads++;
    // A log that restarts has quarantined what it could not check.
    if (endBefore < start || this.deceived.has(host)) return;
    const folder = `/${replica.topicId}-${replica.index}/`;
    const needed = this.#lost.unusable
      .filter(({ key }) => key.includes(folder) && this.points.at(-1)?.objects.has(key))
      .find(({ offset }) => Math.max(before, log.deletableBelow) <= offset && offset < start);
    require(!needed || this.#objects.keys().some((key) => key.includes(`/quarantine${folder}`)), 'B8', () =>
      `${host} removes ${log.name} below ${start}, although ${needed?.key} is unusable`);
  }
}
