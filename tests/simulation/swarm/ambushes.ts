import type { CommittedState, Member } from '../checkers/control.ts';
import { churnTopic } from './churn.ts';
import type { Death } from './crash-points.ts';
import { flipCommittedBit } from './disk-damage.ts';
import { bounceVoter } from './duel.ts';
import { bounce } from './fault-actions.ts';
import { pick } from './parameters.ts';
import { type Action, brokerHosts, controller, coordinatorHosts, oneOf, running, type Scene } from './scene.ts';
import type { AmbushKind } from './schedule.ts';
import { idOf, type World } from './world.ts';

/**
 * Faults that wait for a specific point in the protocol. With random timing, a race of three events within milliseconds
 * occurs once in thousands of runs. Ambushes do nothing that other faults could not do; only their timing is chosen.
 */
export const ambushes: Readonly<Record<AmbushKind, Action>> = {
  'bounce-voter': bounceVoter,
  'bounce-joiner': bounceJoiner,
  'overtake-controller': overtakeController,
  'outlive-topic': outliveTopic,
  'return-alone': returnAlone,
};

/** The fraction of the session timeout for which a host's requests may be delayed without its session expiring. */
const heldShareMax = 0.6;

/**
 * Delays the messages from `host` to the coordinators until the returned function is called. The host still receives
 * their messages.
 */
function holdBack(world: World, host: string): () => void {
  const { sim } = world;
  for (const other of coordinatorHosts(world)) sim.network.cut(host, other, { oneWay: true });
  const release = (): void => {
    for (const other of coordinatorHosts(world)) sim.network.heal(host, other, { oneWay: true });
  };
  sim.at(heldShareMax * world.sessionTimeoutMs, release);
  return release;
}

interface Registration {
  readonly czxid: number;
  readonly isStopping: boolean;
}

/** The broker's registration in the tree of the coordinator on `host`, which ran in the last event. */
function registrationIn(world: World, host: string | undefined, brokerId: number): Registration | undefined {
  const coordinator = host?.startsWith('c') ? world.coordinators.get(idOf(host)) : undefined;
  const znode = coordinator?.tree().znodes.get(`/brokers/ids/${brokerId}`);
  return znode && { czxid: znode.czxid, isStopping: JSON.parse(Buffer.from(znode.data).toString()).stopping === true };
}

/** The incarnation on `joinerId` that the leader `brokerId` is about to add to an ISR. */
function joining(world: World, brokerId: number, joinerId: number): Member | undefined {
  for (const { partition } of world.brokers.get(brokerId)?.replicas.hosted ?? []) {
    const inSync = partition?.state.leader?.inSync;
    if (inSync === undefined || inSync.maximal === inSync.committed) continue;
    const isCommitted = (member: Member): boolean =>
      inSync.committed.some((m) => m.brokerId === member.brokerId && m.brokerEpoch === member.brokerEpoch);
    const found = inSync.maximal.find((member) => member.brokerId === joinerId && !isCommitted(member));
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Rows 9, 10: a follower restarts before the change that adds it to the ISR is written.
 *   1. A broker restarts quickly, so that it has to rejoin its ISRs.
 *   2. A leader finds that the broker has caught up. The leader's write is delayed.
 *   3. The broker restarts again and registers as a new incarnation.
 *   4. The write arrives.
 */
function bounceJoiner(scene: Scene): boolean {
  const { world, random, watch, report, happened } = scene;
  const hosts = oneOf(running(world, brokerHosts(world)), random);
  if (!bounce(scene, hosts)) return false;
  const host = hosts[0] as string;
  const downMs = random.nextInt(20);
  let joined: Member | undefined;
  let release = (): void => {};
  watch(3 * world.sessionTimeoutMs, {
    isOver: (moved) => {
      if (joined !== undefined) {
        const registration = registrationIn(world, moved, idOf(host));
        return registration !== undefined && registration.czxid > joined.brokerEpoch;
      }
      if (!moved?.startsWith('b') || moved === host) return false;
      joined = joining(world, idOf(moved), idOf(host));
      if (joined === undefined) return false;
      release = holdBack(world, moved);
      world.kill(host);
      world.sim.at(downMs, () => world.start(host));
      report(`${host} again, while ${moved} adds it to an ISR`);
      happened();
      return false;
    },
    end: () => release(),
  });
  return false;
}

/**
 * Rows 23, 24: a controller decides on a state that the leader changes before the decision is written.
 *   1. The network between a leader and a follower is cut, so that the follower lags.
 *   2. The leader starts a controlled shutdown. The controller marks it as stopping. The controller's next write, which
 *      moves the leadership, is delayed.
 *   3. The leader removes the follower from the ISR and continues to acknowledge records.
 *   4. The controller's write arrives, based on the former ISR.
 */
function overtakeController({ world, random, after, watch, report, happened }: Scene): boolean {
  const [controllerHost] = controller(world);
  const others = running(world, brokerHosts(world)).filter((host) => host !== controllerHost);
  const led = [...world.control.states].filter(
    ([, { leader, isr }]) => isr.length > 2 && others.includes(`b${leader}`),
  );
  if (controllerHost === undefined || led.length === 0) return false;
  const [path, { leader, isr }] = pick(led, random);
  const followers = isr.filter(({ brokerId }) => brokerId !== leader);
  const { brokerId: follower } = pick(followers, random);
  const [leaderHost, followerHost] = [`b${leader}`, `b${follower}`];
  const lagMs = Number(world.parameters.brokerSettings['replica.lag.time.max.ms']);
  const { network } = world.sim;
  network.cut(leaderHost, followerHost);
  after(lagMs * (0.5 + 0.5 * random.nextFloat()), () => {
    if (!world.brokers.has(leader) || world.node(leaderHost).paused) return;
    void world.stop(leaderHost).then(() => after(500, () => world.start(leaderHost)));
  });
  report(`${leaderHost}—${followerHost}, ${leaderHost} stops; ${path}`);
  let release: (() => void) | undefined;
  watch(2 * lagMs + world.sessionTimeoutMs, {
    isOver: (moved) => {
      if (release === undefined) {
        if (registrationIn(world, moved, leader)?.isStopping) release = holdBack(world, controllerHost);
        return false;
      }
      const state = world.control.states.get(path);
      if (state?.leader !== leader || state.isr.some(({ brokerId }) => brokerId === follower)) return false;
      happened();
      return true;
    },
    end: () => {
      // Wait a little: only records that are acknowledged now could be lost, and none are lost if the follower catches
      // up first.
      world.sim.at(200, () => release?.());
      world.sim.at(400, () => network.heal(leaderHost, followerHost));
    },
  });
  return false;
}

/**
 * Row 18: the ISR change of a deleted topic is written to its successor of the same name.
 *   1. A topic is new, so its state has version 0. Its followers are cut off, so that they lag.
 *   2. The leader removes them from the ISR. Its write is delayed.
 *   3. The topic is deleted and recreated with another leader. The new state also has version 0.
 *   4. The write arrives.
 */
function outliveTopic({ world, admin, watch, report, happened }: Scene): boolean {
  const { network } = world.sim;
  const lagMs = Number(world.parameters.brokerSettings['replica.lag.time.max.ms']);
  const stateNow = (): CommittedState | undefined => world.control.stateOf(churnTopic, 0);
  const createdBefore = stateNow()?.createdZxid;
  let old: CommittedState | undefined;
  let release: (() => void) | undefined;
  let heal = (): void => {};
  admin.recreateTopic();
  watch(2 * lagMs + 2 * world.sessionTimeoutMs, {
    isOver: (moved) => {
      const state = stateNow();
      if (state === undefined || state.createdZxid === createdBefore) return false;
      if (old === undefined) {
        const leaderHost = `b${state.leader}`;
        const others = state.isr.filter(({ brokerId }) => brokerId !== state.leader);
        // Topics are deleted and created by the controller, so the controller must not be delayed.
        if (state.version > 0 || others.length === 0 || controller(world).includes(leaderHost)) return true;
        for (const { brokerId } of others) network.cut(leaderHost, `b${brokerId}`);
        heal = () => {
          for (const { brokerId } of others) network.heal(leaderHost, `b${brokerId}`);
        };
        old = state;
        return false;
      }
      if (release === undefined) {
        if (state.version > 0 || state.createdZxid !== old.createdZxid) return true;
        if (moved !== `b${old.leader}` || !isProposing(world, old.leader)) return false;
        release = holdBack(world, moved);
        admin.recreateTopic();
        return false;
      }
      if (state.createdZxid === old.createdZxid) return false;
      if (state.version === 0 && state.leader !== old.leader) {
        report(
          `b${old.leader} changes the state created at zxid ${old.createdZxid}; the new topic is led by b${state.leader}`,
        );
        happened();
      }
      return true;
    },
    end: () => {
      release?.();
      heal();
    },
  });
  return false;
}

/** Whether the leader `brokerId` has proposed another ISR for the `churn` topic. */
function isProposing(world: World, brokerId: number): boolean {
  const topicId = world.control.topicIdOf(churnTopic) ?? '';
  const leader = world.brokers.get(brokerId)?.replicas.partitionById(topicId, 0)?.state.leader;
  return leader?.inSync.mayPropose === false;
}

/**
 * Row 57: a damaged replica restarts before the intact replicas.
 *   1. A committed batch is corrupted. Above the recovery point, this looks like a hole in the unsynced tail.
 *   2. All brokers stop.
 *   3. The broker with the corrupt batch restarts first, becomes the controller and decides alone.
 */
function returnAlone(scene: Scene): boolean {
  const { world, random, atlas, after, report } = scene;
  const flipped = flipCommittedBit(scene);
  if (flipped === undefined) return false;
  const mayLosePower = world.parameters.topics.every((topic) => topic.flushBeforeAck);
  const how = mayLosePower ? pick<Death>(['crash', 'power', 'power-lost'], random) : 'crash';
  for (const host of brokerHosts(world)) {
    world.kill(host, how);
    // The other brokers restart after the old sessions have expired and a controller can decide.
    const backMs = host === atlas.host ? random.nextInt(200) : 1.5 * world.sessionTimeoutMs + random.nextInt(3_000);
    after(backMs, () => world.start(host));
  }
  report(`${flipped}; all (${how}), ${atlas.host} is back first`);
  return true;
}
