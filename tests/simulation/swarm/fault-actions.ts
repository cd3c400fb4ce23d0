import { transferLeadership } from '@naru/coordinator-client';
import type { SeededRandom } from '@naru/runtime/simulated';
import type { Death, DiskCall } from './crash-points.ts';
import { damageBroker, damageCoordinator, flipCommittedBit } from './disk-damage.ts';
import type { GroupMember, GroupMembers } from './group-members.ts';
import { pick } from './parameters.ts';
import {
  type Action,
  brokerHosts,
  controller,
  coordinatorHosts,
  coordinatorLeader,
  oneOf,
  running,
  type Scene,
} from './scene.ts';
import type {
  AmbushKind,
  BackupKind,
  FaultKind,
  HostKind,
  OperationKind,
  ProcedureKind,
  QueueKind,
  ReminderKind,
  SlowKind,
} from './schedule.ts';
import { damageSmallFile } from './small-files.ts';
import { coordinatorPort, idOf, type World } from './world.ts';

export function cut(
  { world, after, durationMs, report }: Scene,
  pairs: readonly (readonly [string, string])[],
  oneWay: boolean,
): boolean {
  if (pairs.length === 0) return false;
  const { network } = world.sim;
  for (const [a, b] of pairs) network.cut(a, b, { oneWay });
  after(durationMs, () => {
    for (const [a, b] of pairs) network.heal(a, b, { oneWay });
  });
  report(pairs.map(([a, b]) => (oneWay ? `${a}→${b}` : `${a}—${b}`)).join(' '));
  return true;
}

function twoHosts({ world, random }: Scene): readonly [string, string] {
  const hosts = world.sim.nodes.map(({ name }) => name);
  const a = pick(world.serverHosts, random);
  return [
    a,
    pick(
      hosts.filter((host) => host !== a),
      random,
    ),
  ];
}

/** Kills the hosts and restarts them when the fault ends. */
export function down(scene: Scene, hosts: readonly string[], how: Death): boolean {
  const { world, after, durationMs, report } = scene;
  if (hosts.length === 0) return false;
  for (const host of hosts) world.kill(host, how);
  after(durationMs, () => {
    for (const host of hosts) world.start(host);
  });
  report(`${hosts.join(' ')} (${how})`);
  return true;
}

/** Kills and restarts a host so quickly that its session does not expire. */
export function bounce(scene: Scene, [host]: readonly string[]): boolean {
  const { world, random, report } = scene;
  if (host === undefined) return false;
  const how = death(scene);
  world.kill(host, how);
  world.sim.at(random.nextInt(100), () => world.start(host));
  report(`${host} (${how})`);
  return true;
}

export function death(scene: Scene): Death {
  const { world, random } = scene;
  if (!world.parameters.topics.every((topic) => topic.flushBeforeAck)) return 'crash';
  return pick<Death>(['crash', 'crash', 'power', 'power-lost', 'power-silent'], random);
}

function leaders(world: World): readonly string[] {
  const ids = new Set([...world.control.states].map(([, state]) => state.leader).filter((id) => id > 0));
  return running(
    world,
    [...ids].sort((a, b) => a - b).map((id) => `b${id}`),
  );
}

export function pause(scene: Scene, hosts: readonly string[]): boolean {
  const { world, after, durationMs, report } = scene;
  const [host] = hosts;
  if (host === undefined) return false;
  const node = world.node(host);
  node.pause();
  const life = node.lives;
  after(durationMs, () => {
    if (node.lives === life && node.paused) node.resume();
  });
  report(host);
  return true;
}

/**
 * Drops everything that is sent in one direction and then breaks the connection. This loses either requests, or the
 * responses to requests that were executed.
 */
function lose(scene: Scene, isRequest: boolean): boolean {
  const { world, random, after, report } = scene;
  const server = pick(brokerHosts(world), random);
  const client = pick(
    [...world.clientHosts, ...brokerHosts(world)].filter((host) => host !== server),
    random,
  );
  const [from, to] = isRequest ? [client, server] : [server, client];
  world.sim.network.cut(from, to, { oneWay: true });
  after(1 + random.nextInt(60), () => {
    world.sim.network.resetConnections(client, server);
    world.sim.network.heal(from, to, { oneWay: true });
  });
  report(`${from}→${to}`);
  return true;
}

/** The DNS either returns the former addresses for a while, or is so slow that the remembered ones are used. */
function exchangeAddresses({ world, random, durationMs, report }: Scene): boolean {
  const { network } = world.sim;
  const hosts = pick([brokerHosts(world), coordinatorHosts(world), world.serverHosts], random).filter(() =>
    random.chance(0.8),
  );
  if (hosts.length < 2) return false;
  network.rotateAddresses(hosts);
  network.dns.delayMs = pick([0, 0, 100, 400], random);
  if (network.dns.delayMs > 0) network.publishAddresses();
  world.sim.at(durationMs, () => {
    network.publishAddresses();
    network.dns.delayMs = 0;
  });
  report(`${hosts.join(' ')} with lookups of ${network.dns.delayMs} ms`);
  return true;
}

function memberThatRuns(group: GroupMembers | undefined, random: SeededRandom): GroupMember | undefined {
  const members = group?.members.filter(({ isRunning, node }) => isRunning && !node.paused) ?? [];
  return members.length === 0 ? undefined : pick(members, random);
}

const calls: readonly (DiskCall | undefined)[] = [
  undefined,
  'append',
  'sync',
  'sync',
  'truncate',
  'rename',
  'replace-file',
  'sync-directory',
  'remove',
  'batch',
];

type PlainKind = Exclude<
  FaultKind,
  AmbushKind | HostKind | SlowKind | BackupKind | OperationKind | ProcedureKind | QueueKind | ReminderKind
>;

export const actions: Readonly<Record<PlainKind, Action>> = {
  clog: (scene) => {
    const [a, b] = twoHosts(scene);
    scene.world.sim.network.clog(a, b, scene.durationMs, { oneWay: scene.random.chance(0.5) });
    scene.report(`${a} ${b}`);
    return true;
  },
  'slow-link': (scene) => {
    const { world, random, after, durationMs, report } = scene;
    const [a, b] = twoHosts(scene);
    world.sim.network.setDelay(a, b, { minMs: 5, meanMs: 20 + random.nextInt(200) });
    after(4 * durationMs, () => world.sim.network.setDelay(a, b, world.parameters.networkDelay));
    report(`${a} ${b}`);
    return true;
  },
  'exchange-addresses': exchangeAddresses,
  'reset-connections': (scene) => {
    const [a, b] = twoHosts(scene);
    const count = scene.random.chance(0.5)
      ? scene.world.sim.network.resetConnections(a)
      : scene.world.sim.network.resetConnections(a, b);
    scene.report(`${a} ${b}: ${count}`);
    return count > 0;
  },
  'lose-requests': (scene) => lose(scene, true),
  'lose-replies': (scene) => lose(scene, false),
  'cut-pair': (scene) => cut(scene, [twoHosts(scene)], false),
  'cut-one-way': (scene) => cut(scene, [twoHosts(scene)], true),
  isolate: (scene) => {
    const host = pick(scene.world.serverHosts, scene.random);
    const others = scene.world.sim.nodes.map(({ name }) => name).filter((name) => name !== host);
    return cut(
      scene,
      others.map((other) => [host, other] as const),
      scene.random.chance(0.3),
    );
  },
  split: (scene) => {
    const { world, random } = scene;
    const sides = world.sim.nodes.map(({ name }) => [name, random.chance(0.5)] as const);
    const left = sides.filter(([, isLeft]) => isLeft).map(([name]) => name);
    const right = sides.filter(([, isLeft]) => !isLeft).map(([name]) => name);
    return cut(
      scene,
      left.flatMap((a) => right.map((b) => [a, b] as const)),
      random.chance(0.3),
    );
  },
  'cut-from-coordinators': (scene) => {
    const host = pick(brokerHosts(scene.world), scene.random);
    return cut(
      scene,
      coordinatorHosts(scene.world).map((other) => [host, other] as const),
      scene.random.chance(0.2),
    );
  },
  'cut-from-brokers': (scene) => {
    const host = pick(brokerHosts(scene.world), scene.random);
    const others = brokerHosts(scene.world).filter((other) => other !== host);
    const isOneWay = scene.random.chance(0.3);
    const pairs = others.map(
      (other) => (scene.random.chance(0.5) && isOneWay ? [other, host] : [host, other]) as [string, string],
    );
    return cut(scene, pairs, isOneWay);
  },
  'cut-clients': (scene) => {
    const host = pick(brokerHosts(scene.world), scene.random);
    return cut(
      scene,
      scene.world.clientHosts.map((client) => [client, host] as const),
      scene.random.chance(0.3),
    );
  },
  'crash-broker': (scene) => down(scene, oneOf(running(scene.world, brokerHosts(scene.world)), scene.random), 'crash'),
  'crash-leader': (scene) => down(scene, oneOf(leaders(scene.world), scene.random), death(scene)),
  'crash-controller': (scene) => down(scene, controller(scene.world), death(scene)),
  'crash-coordinator': (scene) =>
    down(scene, oneOf(running(scene.world, coordinatorHosts(scene.world)), scene.random), death(scene)),
  'crash-coordinator-leader': (scene) => down(scene, coordinatorLeader(scene.world), death(scene)),
  'crash-in-disk-call': (scene) => {
    const { world, random, after, durationMs, report } = scene;
    const [host] = oneOf(running(world, world.serverHosts), random);
    if (host === undefined) return false;
    const isBroker = host.startsWith('b');
    const how = death(scene);
    const call = pick(
      isBroker ? calls.slice(0, -1) : [undefined, 'batch', 'rename', 'sync', 'replace-file'],
      random,
    ) as DiskCall;
    const when = pick(['before', 'within', 'after'] as const, random);
    const skip = random.nextInt(call === undefined ? 200 : 20);
    world.crashPoints.arm(host, { call, skip, when, how, onDeath: scene.happened });
    // If the process never makes this call, nothing happens.
    after(durationMs, () => {
      world.crashPoints.disarm(host);
      world.start(host);
    });
    report(`${host} ${when} ${call} (${how})`);
    return false;
  },
  'fast-bounce': (scene) => bounce(scene, oneOf(running(scene.world, brokerHosts(scene.world)), scene.random)),
  'bounce-coordinator': (scene) =>
    bounce(scene, oneOf(running(scene.world, coordinatorHosts(scene.world)), scene.random)),
  // The coordinators restart one after another. The first may be one that had acknowledged unsynced entries.
  'power-loss-of-coordinators': ({ world, random, after, report }) => {
    const how = pick<Death>(['power', 'power-lost'], random);
    for (const host of coordinatorHosts(world)) {
      world.kill(host, how);
      after(random.nextInt(1_500), () => world.start(host));
    }
    report(how);
    return true;
  },
  'recycle-coordinator': ({ world, random, members, durationMs, report }) => {
    const host = pick(coordinatorHosts(world), random);
    if (!members.recycle(idOf(host), durationMs)) return false;
    report(host);
    return true;
  },
  'crash-all-brokers': (scene) => down(scene, running(scene.world, brokerHosts(scene.world)), 'crash'),
  'power-loss': (scene) => {
    const how = pick<Death>(['power', 'power-lost', 'power-silent'], scene.random);
    return down(scene, oneOf(running(scene.world, scene.world.serverHosts), scene.random), how);
  },
  'power-loss-of-all': (scene) => {
    const { world, random, report, after } = scene;
    const how = pick<Death>(['power', 'power-lost'], random);
    for (const host of world.serverHosts) {
      world.kill(host, how);
      after(random.nextInt(3_000), () => world.start(host));
    }
    report(how);
    return true;
  },
  'pause-broker': (scene) => pause(scene, oneOf(running(scene.world, brokerHosts(scene.world)), scene.random)),
  'pause-leader': (scene) => pause(scene, oneOf(leaders(scene.world), scene.random)),
  'pause-coordinator': (scene) =>
    pause(
      scene,
      scene.random.chance(0.5)
        ? coordinatorLeader(scene.world)
        : oneOf(running(scene.world, coordinatorHosts(scene.world)), scene.random),
    ),
  'slow-disk': (scene) => {
    const { world, random, after, durationMs, report } = scene;
    const host = pick(world.serverHosts, random);
    const { disk } = world.node(host);
    disk.times = { ...disk.times, sync: { minMs: 50, meanMs: 100 + random.nextInt(2_000) } };
    after(3 * durationMs, () => {
      disk.times = { ...disk.times, sync: world.syncDelayOf(host) };
    });
    report(host);
    return true;
  },
  'failing-sync': ({ world, random, members, report }) => {
    const host = pick(world.serverHosts, random);
    if (host.startsWith('c')) {
      // A minority of the coordinators may lose acknowledged entries. It is c1 for the whole run.
      if (host !== 'c1' || !members.mayForget(host)) return false;
      world.forgetful.add(host);
    }
    world.node(host).disk.failSyncs(random.chance(0.5) ? '.log' : '', 1);
    report(host);
    return true;
  },
  'disk-full': (scene) => {
    const { world, random, after, durationMs, report } = scene;
    const host = pick(brokerHosts(world), random);
    world.node(host).disk.fillUpAfter(random.nextInt(20_000));
    after(durationMs, () => world.node(host).disk.fillUpAfter(Number.POSITIVE_INFINITY));
    report(host);
    return true;
  },
  'bit-flip': (scene) => {
    const flipped = flipCommittedBit(scene);
    if (flipped !== undefined) scene.report(flipped);
    return flipped !== undefined;
  },
  'truncate-file': ({ world, random, atlas, report, after, durationMs }) => {
    const { host } = atlas;
    const batch = atlas.committedBatch(world, random);
    if (batch === undefined) return false;
    // The machine must be off: disks do not truncate a file of a running process.
    world.kill(host);
    const size = batch.position + (random.chance(0.5) ? 0 : random.nextInt(batch.length));
    world.node(host).disk.truncateFile(batch.path, size);
    atlas.damaged.add(batch.path);
    after(durationMs, () => world.start(host));
    report(`${host} ${batch.path} to ${size}`);
    return true;
  },
  'failing-read': ({ world, random, report, happened }) => {
    const host = pick(world.serverHosts, random);
    // Faults that add up would be a bad sector, which only one node may have. The damage sweep covers it.
    world.node(host).disk.stopFailingReads();
    world.node(host).disk.failReads('', 1 + random.nextInt(3), happened);
    report(host);
    // The host may not read anything more.
    return false;
  },
  'damage-broker': damageBroker,
  'damage-coordinator': damageCoordinator,
  'damage-small-file': damageSmallFile,
  'clock-jump': (scene) => {
    const { world, random, report } = scene;
    const host = pick(world.serverHosts, random);
    const offsetMs = random.nextInt(120_001) - 60_000;
    world.node(host).setWallOffset(offsetMs);
    report(`${host} by ${offsetMs} ms`);
    return true;
  },
  'controlled-shutdown': (scene) => {
    const { world, random, after, durationMs, report } = scene;
    const [host] = oneOf(running(world, brokerHosts(world)), random);
    if (host === undefined || !world.brokers.has(idOf(host))) return false;
    void world.stop(host).then(() => after(durationMs, () => world.start(host)));
    report(host);
    return true;
  },
  // Other brokers lead its partitions meanwhile. It ends early when the broker restarts.
  maintenance: ({ world, random, after, durationMs, report }) => {
    const [host] = oneOf(running(world, brokerHosts(world)), random);
    const broker = host === undefined ? undefined : world.brokers.get(idOf(host));
    if (broker === undefined) return false;
    void broker.maintenance.begin();
    after(durationMs, () => void broker.maintenance.end());
    report(`${host}`);
    return true;
  },
  'coordinator-shutdown': (scene) => {
    const { world, random, after, durationMs, report } = scene;
    const [host] = oneOf(
      random.chance(0.7) ? coordinatorLeader(world) : running(world, coordinatorHosts(world)),
      random,
    );
    if (host === undefined || !world.coordinators.has(idOf(host))) return false;
    void world.stop(host).then(() => after(durationMs, () => world.start(host)));
    report(host);
    return true;
  },
  'coordinator-transfer': ({ world, random, report }) => {
    const [from] = coordinatorLeader(world);
    if (from === undefined) return false;
    const to = pick(world.coordinatorIds, random);
    transferLeadership(world.node('admin').runtime, `${from}:${coordinatorPort}`, to).catch(() => {});
    report(`${from} to c${to}`);
    return true;
  },
  'crash-member': (scene) => {
    const { random, group, after, durationMs, report } = scene;
    const member = memberThatRuns(group, random);
    if (member === undefined) return false;
    member.crash();
    after(durationMs, () => member.start());
    report(member.host);
    return true;
  },
  'pause-member': (scene) => {
    const member = memberThatRuns(scene.group, scene.random);
    return member !== undefined && pause(scene, [member.host]);
  },
  'member-leaves': ({ random, group, after, durationMs, report }) => {
    const member = memberThatRuns(group, random);
    if (member === undefined) return false;
    member.leave();
    after(durationMs, () => member.start());
    report(member.host);
    return true;
  },
  'crash-group-coordinator': (scene) => {
    const host = (scene.group ?? scene.queue)?.coordinatorHost();
    return host !== undefined && down(scene, running(scene.world, [host]), death(scene));
  },
  'recreate-topic': ({ admin }) => {
    admin.recreateTopic();
    return true;
  },
  'add-partition': ({ admin }) => {
    admin.addPartition();
    return true;
  },
  'move-partition': ({ placement, random, report }) => {
    report(placement.movePartition(random));
    return true;
  },
  'alter-config': ({ placement, random, report }) => {
    report(placement.alterConfig(random));
    return true;
  },
  'elect-preferred': ({ placement, report }) => {
    placement.electPreferred();
    report('all partitions');
    return true;
  },
};
