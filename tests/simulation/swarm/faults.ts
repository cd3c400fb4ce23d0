import type { SimulatedNode } from '@naru/runtime/simulated';
import { logManifestFile } from '../../../services/broker/src/log/files/log-manifest.ts';
import type { Backup } from '../backup/backup.ts';
import { backupFaults } from '../backup/faults.ts';
import { unidentifiedDirectory } from '../damage/file-damage.ts';
import { procedureFaults } from '../procedures/faults.ts';
import { queueFaults } from '../queues/faults.ts';
import type { Queue } from '../queues/queue.ts';
import { reminderFaults } from '../schedules/faults.ts';
import { ambushes } from './ambushes.ts';
import { actions } from './fault-actions.ts';
import { FaultAtlas } from './fault-atlas.ts';
import type { GroupMembers } from './group-members.ts';
import { hostFaults } from './host-faults.ts';
import { operations } from './operations.ts';
import { pick } from './parameters.ts';
import type { Placement } from './placement.ts';
import { QuorumMembers } from './quorum-members.ts';
import type { Resizing } from './resizing.ts';
import type { RunLog } from './run-log.ts';
import type { AdminFaults, Ambush } from './scene.ts';
import type { Fault, FaultKind, LastingKind } from './schedule.ts';
import type { World } from './world.ts';

/** The interval between the disk copies from which older files are restored. */
const backupMs = 3_000;

const allActions = {
  ...actions,
  ...ambushes,
  ...operations,
  ...queueFaults,
  ...hostFaults,
  ...backupFaults,
  ...reminderFaults,
  ...procedureFaults,
};

/** Injects the faults of a schedule. */
export class FaultScript {
  readonly #world: World;
  readonly #runLog: RunLog;
  readonly #admin: AdminFaults;
  readonly #group: GroupMembers | undefined;
  readonly #queue: Queue | undefined;
  readonly #backup: Backup | undefined;
  readonly #placement: Placement;
  readonly resizing: Resizing;
  readonly members: QuorumMembers;
  readonly atlas: FaultAtlas;
  readonly counts = new Map<FaultKind | LastingKind, number>();
  /** One ambush of each kind at a time, because two would disturb each other. */
  readonly #ambushes = new Map<FaultKind, Ambush>();
  #healed = false;

  constructor(
    world: World,
    runLog: RunLog,
    actors: {
      readonly admin: AdminFaults;
      readonly placement: Placement;
      readonly resizing: Resizing;
      readonly group: GroupMembers | undefined;
      readonly queue: Queue | undefined;
      readonly backup: Backup | undefined;
    },
  ) {
    this.#world = world;
    this.#runLog = runLog;
    this.#admin = actors.admin;
    this.#placement = actors.placement;
    this.resizing = actors.resizing;
    this.#group = actors.group;
    this.#queue = actors.queue;
    this.#backup = actors.backup;
    this.members = new QuorumMembers(world);
    this.atlas = new FaultAtlas(pick(world.brokerIds, world.sim.random.fork('atlas')));
    world.onEnding = (node, text) => this.#emptyIfUnidentified(node, text);
  }

  /** Several faults before one start can destroy all copies of a directory's identity. The operator then empties it. */
  #emptyIfUnidentified({ name, disk }: SimulatedNode, text: string): void {
    const [directory] = /^\/data2?/.exec(text) ?? [];
    const wasDamaged = name === this.atlas.host && this.atlas.damaged.has(`${directory}/${logManifestFile}`);
    if (!wasDamaged || !unidentifiedDirectory.test(text)) return;
    const [image, isRemoved] = [disk.image(), (path: string): boolean => path.startsWith(`${directory}/`)];
    for (const path of image.keys()) if (isRemoved(path)) this.atlas.damaged.add(path);
    disk.restore(new Map([...image].filter(([path]) => !isRemoved(path))));
    this.#runLog.write('FAULT', `the operator empties ${directory} of ${name}`);
  }

  schedule(faults: readonly Fault[]): void {
    if (faults.some(({ kind }) => kind in ambushes)) this.#world.sim.afterEvent((host) => this.#checkAmbushes(host));
    for (const fault of faults) this.#world.sim.at(fault.atMs, () => this.#strike(fault));
    const has = (...kinds: FaultKind[]): boolean => faults.some(({ kind }) => kinds.includes(kind));
    if (has('damage-broker', 'restore-broker')) this.#backUp(this.atlas.host);
    if (has('damage-coordinator', 'reinstall-coordinator')) this.#backUp('c1');
  }

  #backUp(host: string): void {
    if (this.#healed) return;
    this.atlas.backUp(this.#world, host);
    this.#world.sim.at(backupMs, () => this.#backUp(host));
  }

  /** Ends all faults. Nodes that are down stay down. */
  heal(): void {
    for (const [kind, ambush] of this.#ambushes) this.#endAmbush(kind, ambush);
    this.#healed = true;
    const { sim, crashPoints, parameters } = this.#world;
    crashPoints.disarmAll();
    for (const former of this.#world.formerHosts) this.#world.retire(former);
    sim.network.healAll();
    this.#world.restoreDisks();
    for (const node of sim.nodes) {
      if (node.paused) node.resume();
      node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
      node.disk.stopFailingReads();
      for (const other of sim.nodes) {
        if (other !== node) sim.network.setDelay(node.name, other.name, parameters.networkDelay, { oneWay: true });
      }
    }
  }

  #checkAmbushes(host: string | undefined): void {
    for (const [kind, ambush] of this.#ambushes) if (ambush.isOver(host)) this.#endAmbush(kind, ambush);
  }

  #endAmbush(kind: FaultKind, ambush: Ambush): void {
    if (this.#ambushes.get(kind) !== ambush) return;
    this.#ambushes.delete(kind);
    ambush.end();
  }

  #strike({ id, kind, durationMs }: Fault): void {
    if (this.#healed || this.#ambushes.has(kind)) return;
    const { sim } = this.#world;
    const happened = (): void => {
      sim.trace(`fault ${id} ${kind}`);
      this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    };
    const struck = allActions[kind]({
      world: this.#world,
      random: sim.random.fork(`fault ${id}`),
      durationMs,
      atlas: this.atlas,
      admin: this.#admin,
      placement: this.#placement,
      resizing: this.resizing,
      group: this.#group,
      queue: this.#queue,
      backup: this.#backup,
      members: this.members,
      after: (ms, end) =>
        sim.at(ms, () => {
          if (!this.#healed) end();
        }),
      watch: (ms, ambush) => {
        this.#ambushes.set(kind, ambush);
        sim.at(ms, () => this.#endAmbush(kind, ambush));
      },
      happened,
      report: (text) => this.#runLog.write('FAULT', `#${id} ${kind} ${text} for ${durationMs} ms`),
    });
    if (struck) happened();
  }
}
