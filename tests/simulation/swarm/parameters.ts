import { type Delay, SeededRandom } from '@naru/runtime/simulated';
import { type BackupParameters, backupSeedsBase, drawBackup } from '../backup/parameters.ts';
import { type LayoutName, layoutNames, layouts } from '../layouts.ts';
import { drawQueue, type QueueParameters, queueSeedsBase, queueSettings } from '../queues/parameters.ts';
import {
  ambushWeathers,
  drawAddressFaults,
  drawBackupFaults,
  drawHostFaults,
  drawProcedures,
  drawQueueFaults,
  drawReminderFaults,
  drawSchedule,
  drawSlowFaults,
  type Fault,
  type LastingKind,
  lastingKinds,
  type Weather,
} from './schedule.ts';

/** The data directories of a broker that has two. Other brokers use only the first. */
export const dataDirectories = ['/data', '/data2'] as const;

export interface TopicParameters {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly minInSync: number;
  /** If false, Kafka's page-cache semantics apply, and no machine of the run loses power or unsynced bytes. */
  readonly flushBeforeAck: boolean;
}

export interface ProducerParameters {
  /** Each of its records is in the log at most once (C4). */
  readonly isIdempotent: boolean;
  readonly meanIntervalMs: number;
  /** The number of records that are sent together. */
  readonly burst: number;
  readonly recordBytesMax: number;
  readonly settings: Readonly<Record<string, string | number>>;
}

/**
 * The protocol of the group's members. `mixed`: each start of a member draws one, so that the group changes its
 * protocol repeatedly.
 */
export const groupProtocols = ['classic', 'consumer', 'mixed'] as const;
export type GroupProtocol = (typeof groupProtocols)[number];

/** How a member reads and commits. */
export const memberStyles = ['sync', 'async', 'auto', 'run'] as const;
export type MemberStyle = (typeof memberStyles)[number];

/** Kafka's two transaction protocols (the second was introduced by KIP-890), and Naru's own. */
export const transactionProtocols = ['first', 'second', 'ours'] as const;
export type TransactionProtocol = (typeof transactionProtocols)[number];

/** Transactional producers, each with a transactional id of its own. */
export interface TransactionParameters {
  /** The protocol of each producer. */
  readonly protocols: readonly TransactionProtocol[];
  /** The number of partitions of the topic to which the producers write. */
  readonly partitions: number;
  /** The producers' `transaction.timeout.ms`. */
  readonly timeoutMs: number;
  /** The usual longest pause between two steps of a producer. The default is 10. */
  readonly pauseMs?: number;
}

type ClientSettings = Readonly<Record<string, string | number>>;

/** One group that reads all topics. */
export interface GroupParameters {
  readonly protocol: GroupProtocol;
  /** The style of each member. */
  readonly styles: readonly MemberStyle[];
  /** By member: whether it has a `group.instance.id`. */
  readonly statics: readonly boolean[];
  /** How long a member processes the records of a poll. */
  readonly workMs: number;
  /** Settings of all members, and those of the members with one of the protocols. */
  readonly settings: ClientSettings;
  readonly settingsOf: Readonly<Record<'classic' | 'consumer', ClientSettings>>;
}

/**
 * All parameters that are drawn before a run. They depend only on the seed, and each run has a different kind of
 * cluster and different faults (swarm testing).
 */
export interface Parameters {
  readonly seed: number;
  readonly coordinators: number;
  readonly brokers: number;
  /** Without a layout, every node has a machine of its own. */
  readonly layout?: LayoutName;
  readonly topics: readonly TopicParameters[];
  readonly producers: readonly ProducerParameters[];
  /** Consumers without a group. */
  readonly consumers: number;
  readonly group: GroupParameters | undefined;
  /** Whether there is also a compacted topic. */
  readonly hasTable: boolean;
  /** Whether brokers enforce ACLs, and one client's permission is repeatedly revoked. */
  readonly hasAccess: boolean;
  /** Whether nodes are added and removed, brokers have two data directories, and consumers read from followers. */
  readonly hasOperations: boolean;
  /** Whether brokers advertise the address of their machine, so that a replacement has another address. */
  readonly hasMachineAddresses?: boolean;
  /** A file descriptor budget so small that brokers close and reopen their files continuously. */
  readonly descriptorsMax: number | undefined;
  readonly transactions: TransactionParameters | undefined;
  readonly queue?: QueueParameters;
  readonly backup?: BackupParameters;
  /** Whether a client schedules records. */
  readonly hasReminders?: true;
  readonly brokerSettings: Readonly<Record<string, string | number | boolean>>;
  readonly coordinatorSettings: Readonly<Record<string, string | number | boolean>>;
  readonly networkDelay: Delay;
  readonly diskSyncDelay: Delay;
  readonly coordinatorSyncDelay: Delay;
  /** Largest drift of the wall clocks, in parts per million. */
  readonly wallDriftMax: number;
  readonly weather: Weather;
  /** How long faults are injected, in virtual milliseconds. */
  readonly faultsMs: number;
  readonly faults: readonly Fault[];
  readonly lastingFault: LastingKind | undefined;
}

/** Which runs have transactions. With `some`, a sixth do, and the others have a heavier load of plain records. */
export type RunsWithTransactions = 'all' | 'some';

/** Seeds above this number have scheduled records. */
export const reminderSeedsBase = 4_000_000_000;

/** Seeds above this number have slow hosts. */
export const slowSeedsBase = 5_000_000_000;

/** Seeds above this number follow the procedures of the operator's manual. */
export const procedureSeedsBase = 6_000_000_000;

export function drawParameters(seed: number, runs: RunsWithTransactions = 'some'): Parameters {
  if (seed > procedureSeedsBase) return drawClusterWithProcedures(seed);
  if (seed > slowSeedsBase) return drawClusterWithSlowHosts(seed);
  if (seed > reminderSeedsBase) return drawClusterWithReminders(seed);
  if (seed > backupSeedsBase) return drawClusterWithBackup(seed);
  const cluster = seed > queueSeedsBase ? withQueue(drawCluster(seed, 'some')) : drawCluster(seed, runs);
  return runs === 'all' && seed % 3 === 0 ? withLayout(cluster) : cluster;
}

/**
 * A complete point needs a moment in which every partition has a leader, so the run keeps only some of the usual
 * faults. Its workloads are light, because a restored cluster follows.
 */
function drawClusterWithBackup(seed: number): Parameters {
  const random = new SeededRandom(`backup ${seed}`);
  const usual = seed % 3 === 0 ? withQueue(drawCluster(seed, 'some')) : drawCluster(seed, 'all');
  const cluster = random.chance(1 / 3) ? withLayout(usual) : usual;
  const faultsMs = Math.min(cluster.faultsMs, 9_000);
  const keptShare = pick([0.2, 0.5, 1], random);
  const kept = cluster.faults
    .filter(({ atMs }) => atMs < faultsMs && random.chance(keptShare))
    .map((fault, id) => ({ ...fault, id }));
  return {
    ...cluster,
    backup: drawBackup(random),
    coordinators: 3,
    producers: cluster.producers.slice(0, 2),
    transactions: cluster.transactions && { ...cluster.transactions, pauseMs: 150 },
    hasAccess: false,
    brokerSettings: { ...cluster.brokerSettings, 'log.retention.check.interval.ms': between(500, 2_000, random) },
    faultsMs,
    faults: [...kept, ...drawBackupFaults(random, kept.length, faultsMs)].sort((a, b) => a.atMs - b.atMs),
    lastingFault: undefined,
  };
}

/** A third of these runs have a backup. Only one host has a wrong clock, because the majority defines the time. */
function drawClusterWithReminders(seed: number): Parameters {
  const random = new SeededRandom(`reminders ${seed}`);
  const plain = drawCluster(seed, 'some');
  const cluster = seed % 3 === 1 ? drawClusterWithBackup(seed) : random.chance(0.5) ? withLayout(plain) : plain;
  const faultsMs = Math.min(cluster.faultsMs, 12_000);
  const keptShare = pick([0.3, 0.6, 1], random);
  const kept = cluster.faults
    .filter(({ kind, atMs }) => kind !== 'clock-jump' && atMs < faultsMs && random.chance(keptShare))
    .map((fault, id) => ({ ...fault, id }));
  return {
    ...cluster,
    hasReminders: true,
    producers: cluster.producers.slice(0, 1).map((each) => ({ ...each, meanIntervalMs: 100, burst: 5 })),
    consumers: 0,
    group: undefined,
    transactions: undefined,
    hasAccess: false,
    wallDriftMax: 0,
    faultsMs,
    faults: [...kept, ...drawReminderFaults(random, kept.length, faultsMs)].sort((a, b) => a.atMs - b.atMs),
    lastingFault: undefined,
  };
}

/**
 * Explicit timeouts delay the replacement of a silent broker, so these runs have the defaults. They keep only some of
 * the usual faults, because a host is set aside only while its peers are healthy.
 */
function drawClusterWithSlowHosts(seed: number): Parameters {
  const random = new SeededRandom(`slow hosts ${seed}`);
  const usual = seed % 5 === 0 ? withQueue(drawCluster(seed, 'some')) : drawCluster(seed, 'all');
  const cluster = seed % 5 === 1 ? drawClusterWithReminders(seed) : random.chance(0.6) ? withLayout(usual) : usual;
  const { 'session.timeout.ms': _, 'replica.handover.timeout.ms': __, ...brokerSettings } = cluster.brokerSettings;
  const keptShare = pick([0.3, 0.5, 1], random);
  const kept = cluster.faults.filter(() => random.chance(keptShare)).map((fault, id) => ({ ...fault, id }));
  const faults = [...kept, ...drawSlowFaults(random, kept.length, cluster.faultsMs)];
  faults.push(...drawAddressFaults(random, faults.length, cluster.faultsMs));
  return { ...cluster, brokerSettings, faults: faults.sort((a, b) => a.atMs - b.atMs) };
}

/**
 * A replacement loses a whole disk, so every topic has a second copy. Most of these runs keep only some of the usual
 * faults, because a replacement must catch up before the return of the old process can do harm.
 */
function drawClusterWithProcedures(seed: number): Parameters {
  const random = new SeededRandom(`procedures ${seed}`);
  const cluster = drawCluster(seed, 'all');
  const keptShare = pick([0.1, 0.3, 1], random);
  const kept = cluster.faults.filter(() => random.chance(keptShare)).map((fault, id) => ({ ...fault, id }));
  const faults = [...kept, ...drawProcedures(random, kept.length, cluster.faultsMs)];
  return {
    ...cluster,
    topics: cluster.topics.map((topic) => (topic.minInSync < 2 ? { ...topic, replicas: 3, minInSync: 2 } : topic)),
    hasAccess: false,
    hasMachineAddresses: random.chance(0.6),
    brokerSettings: {
      ...cluster.brokerSettings,
      'min.insync.replicas': 2,
      ...(random.chance(0.5) && { 'log.dirs': dataDirectories.join(',') }),
    },
    faults: faults.sort((a, b) => a.atMs - b.atMs),
  };
}

/** Installs the cluster on three hosts. Retention checks are frequent, so that they meet the wrong clocks. */
function withLayout(cluster: Parameters): Parameters {
  const random = new SeededRandom(`layout ${cluster.seed}`);
  const layout = pick(layoutNames, random);
  const faults = [...cluster.faults, ...drawHostFaults(random, cluster.faults.length, cluster.faultsMs)];
  const atMostThree = (topic: TopicParameters): TopicParameters =>
    topic.replicas > 3 ? { ...topic, replicas: 3, minInSync: Math.min(2, topic.minInSync) } : topic;
  return {
    ...cluster,
    layout,
    coordinators: 3,
    brokers: layouts[layout].brokers,
    topics: cluster.topics.map(atMostThree),
    brokerSettings: {
      ...cluster.brokerSettings,
      'log.retention.check.interval.ms': between(1_000, 3_000, random),
      // Producers are then saved in a checkpoint every three seconds.
      'producer.id.expiration.ms': 72_000,
    },
    faults: faults.sort((a, b) => a.atMs - b.atMs),
  };
}

/** Adds a share group. The run is half as long and its other workloads are light, so that it costs less. */
function withQueue(cluster: Parameters): Parameters {
  const random = new SeededRandom(`queue ${cluster.seed}`);
  const queue = { ...drawQueue(random), keyConcurrency: [0, 0, 0, 1, 0, 0, 1, 2][cluster.seed % 8] as number };
  const faultsMs = cluster.faultsMs >> 1;
  const kept = cluster.faults.filter(({ atMs }) => atMs < faultsMs).map((fault, id) => ({ ...fault, id }));
  const transactions = drawTransactions(random);
  const oneCopier = { ...transactions, protocols: transactions.protocols.slice(0, 1), partitions: 2, pauseMs: 150 };
  return {
    ...cluster,
    queue,
    coordinators: 3,
    producers: cluster.producers
      .slice(0, 1)
      .map((each) => ({ ...each, meanIntervalMs: 40, burst: between(5, 20, random), recordBytesMax: 20 })),
    consumers: 0,
    group: undefined,
    hasAccess: false,
    transactions: random.chance(0.4) ? oneCopier : undefined,
    brokerSettings: { ...cluster.brokerSettings, ...transactionSettings(random), ...queueSettings(queue) },
    faultsMs,
    faults: [...kept, ...drawQueueFaults(random, kept.length, faultsMs)].sort((a, b) => a.atMs - b.atMs),
    lastingFault: undefined,
  };
}

/** Any eight consecutive seeds include one with ambushes, one with ACLs and one with operations. */
function drawCluster(seed: number, runs: RunsWithTransactions): Parameters {
  const random = new SeededRandom(`parameters ${seed}`);
  const brokers = random.chance(0.6) ? 3 : between(4, 6, random);
  const coordinators = random.chance(0.75) ? 3 : 5;
  const topics = drawTopics(random, brokers);
  const sessionTimeoutMs = between(1_000, 4_000, random);
  const faultsMs = between(12_000, 26_000, random);
  const producers = drawProducers(random);
  const group = random.chance(0.6) ? drawGroup(random) : undefined;
  const weather = seed % 8 === 0 ? drawAmbushes(random, topics) : drawWeather(random);
  const { electionTimeoutMs, ...delays } = drawDelays(random, weather);
  const transactions = runs === 'all' || random.chance(1 / 6) ? drawTransactions(random) : undefined;
  const hasOperations = seed % 8 === 6;
  return {
    seed,
    coordinators,
    brokers,
    topics,
    producers: transactions === undefined ? producers : producers.map(rarer),
    consumers: group === undefined ? between(1, 2, random) : 1,
    group,
    hasTable: random.chance(0.4),
    descriptorsMax: random.chance(0.2) ? 16 : undefined,
    hasOperations,
    hasAccess: seed % 8 === 7,
    transactions,
    brokerSettings: {
      'session.timeout.ms': sessionTimeoutMs,
      'replica.handover.timeout.ms': between(1_000, 5_000, random),
      ...drawBrokerSettings(random),
      'log.cleaner.state.min.bytes': pick([1_024, 1_024, 8_192, 1_048_576], new SeededRandom(`state logs ${seed}`)),
      'log.journal.bytes': pick(journalSizes, random),
      ...(group === undefined || group.protocol === 'classic' ? {} : serverAssigned(random)),
      ...ambushSettings(weather, random),
      ...(transactions === undefined ? {} : transactionSettings(random)),
      ...(random.chance(0.5) ? scrubbingSettings(random) : {}),
    },
    coordinatorSettings: drawCoordinatorSettings(random, electionTimeoutMs),
    ...delays,
    wallDriftMax: random.chance(0.5) ? 500 : 0,
    weather,
    faultsMs,
    faults: drawSchedule(random, {
      durationMs: faultsMs,
      sessionTimeoutMs,
      mayLosePower: topics.every((topic) => topic.flushBeforeAck),
      mayDamage: topics.some((topic) => topic.minInSync >= 2 && topic.replicas >= 3),
      hasOperations,
      hasGroup: group !== undefined,
      weather,
    }),
    lastingFault: drawLastingFault(random, delays.coordinatorSyncDelay),
  };
}

/** No journal, a journal that is often full, and journals that are reused at different rates. */
const journalSizes = [0, 16_384, 65_536, 262_144, 262_144, 1_048_576, 1_048_576, 4_194_304];

/** Without the scrubber, a follower rarely finds damage while it is in the ISR, because it does not read its log. */
function scrubbingSettings(random: SeededRandom): Readonly<Record<string, number>> {
  return { 'log.scrub.interval.ms': between(1_000, 4_000, random), 'log.scrub.io.max.bytes.per.second': 2 ** 28 };
}

/** Coordinators with slow disks would be a second fault. */
function drawLastingFault(random: SeededRandom, coordinatorSyncDelay: Delay): LastingKind | undefined {
  return coordinatorSyncDelay.meanMs < 30 && random.chance(0.4) ? pick(lastingKinds, random) : undefined;
}

function drawTransactions(random: SeededRandom): TransactionParameters {
  return {
    protocols: Array.from({ length: between(2, 3, random) }, () => pick(transactionProtocols, random)),
    partitions: between(2, 4, random),
    timeoutMs: between(1_000, 6_000, random),
  };
}

/** In a run with copiers, the other producers send less, so that the run costs no more than other runs. */
function rarer(producer: ProducerParameters): ProducerParameters {
  return { ...producer, meanIntervalMs: 6 * producer.meanIntervalMs };
}

function transactionSettings(random: SeededRandom): Readonly<Record<string, number>> {
  return {
    'transaction.state.log.num.partitions': between(1, 3, random),
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': between(100, 1_000, random),
  };
}

function drawTopics(random: SeededRandom, brokers: number): readonly TopicParameters[] {
  const pageCacheOnly = random.chance(0.15);
  return Array.from({ length: between(1, 2, random) }, (_, index): TopicParameters => {
    const replicas = random.chance(0.7) ? 3 : between(1, Math.min(5, brokers), random);
    const minInSync =
      replicas < 3 ? between(1, replicas, random) : random.chance(0.8) ? 2 : between(1, replicas - 1, random);
    const flushBeforeAck = !(pageCacheOnly && random.chance(0.8));
    return { name: `topic-${index}`, partitions: between(1, 3, random), replicas, minInSync, flushBeforeAck };
  });
}

function drawProducers(random: SeededRandom): readonly ProducerParameters[] {
  const timeouts = {
    'request.timeout.ms': between(500, 4_000, random),
    'delivery.timeout.ms': between(5_000, 30_000, random),
    'retry.backoff.ms': between(10, 100, random),
    'retry.backoff.max.ms': between(100, 1_000, random),
    'reconnect.backoff.max.ms': between(100, 1_000, random),
    'socket.connection.setup.timeout.ms': between(200, 2_000, random),
  };
  return Array.from(
    { length: between(3, 5, random) },
    (): ProducerParameters => ({
      isIdempotent: random.chance(0.7),
      meanIntervalMs: between(3, 16, random),
      burst: random.chance(0.7) ? 1 : between(2, 6, random),
      recordBytesMax: random.chance(0.8) ? between(0, 300, random) : between(300, 6_000, random),
      settings: {
        ...timeouts,
        'linger.ms': random.chance(0.5) ? 0 : between(1, 20, random),
        'batch.size': random.chance(0.8) ? 16_384 : between(0, 2_000, random),
        'compression.type': random.chance(0.88) ? 'none' : pick(['gzip', 'snappy', 'lz4', 'zstd'], random),
      },
    }),
  );
}

/** The delays of network and disks, and an election timeout that suits them. */
function drawDelays(
  random: SeededRandom,
  weather: Weather,
): Pick<Parameters, 'networkDelay' | 'diskSyncDelay' | 'coordinatorSyncDelay'> & {
  readonly electionTimeoutMs: number;
} {
  const meanDelayMs = random.chance(weather === 'quorum' ? 0.3 : 0.7)
    ? 0.2 + 2 * random.nextFloat()
    : 5 + random.nextInt(20);
  const syncMs = random.chance(0.7) ? 0.3 + random.nextFloat() : 2 + random.nextInt(20);
  // Slow writes to the coordinators' disks leave more unsynced entries for a crash to tear.
  const isQuorumSlow = weather === 'slow-quorum' || (weather === 'quorum' && random.chance(0.5));
  const coordinatorSyncMs = isQuorumSlow ? between(30, 250, random) : syncMs;
  // If the timeout is shorter than a round of votes, no leader is ever elected.
  const voteMs = Math.ceil(4 * (coordinatorSyncMs + 2 * meanDelayMs));
  return {
    networkDelay: { minMs: meanDelayMs / 4, meanMs: meanDelayMs },
    diskSyncDelay: { minMs: syncMs / 4, meanMs: syncMs },
    coordinatorSyncDelay: { minMs: coordinatorSyncMs / 4, meanMs: coordinatorSyncMs },
    electionTimeoutMs: Math.max(voteMs, weather === 'quorum' ? between(100, 400, random) : 600),
  };
}

function drawBrokerSettings(random: SeededRandom): Readonly<Record<string, number>> {
  return {
    'replica.lag.time.max.ms': between(1_000, 4_000, random),
    'replica.fetch.wait.max.ms': between(50, 500, random),
    'replica.fetch.backoff.ms': between(50, 1_000, random),
    'replica.fetch.max.bytes': random.chance(0.7) ? 1_048_576 : between(1_000, 20_000, random),
    'log.memory.bytes': random.chance(0.7) ? 1_048_576 : between(0, 20_000, random),
    'log.flush.offset.checkpoint.interval.ms': between(500, 10_000, random),
    'log.index.interval.bytes': between(0, 4_096, random),
    'leader.imbalance.check.interval.seconds': between(3, 15, random),
    'controlled.shutdown.timeout.ms': between(500, 4_000, random),
    // For topics without this setting: `__consumer_offsets` and `churn`.
    'min.insync.replicas': random.chance(0.8) ? 2 : 1,
    // Produces several segments in each log, and something to clean in those of groups.
    'log.roll.ms': random.chance(0.5) ? between(500, 5_000, random) : 604_800_000,
    'log.cleaner.backoff.ms': between(100, 1_000, random),
    'log.cleaner.min.cleanable.ratio': random.nextFloat(),
    'log.segment.delete.delay.ms': between(100, 2_000, random),
    'offsets.topic.num.partitions': between(1, 3, random),
    'group.initial.rebalance.delay.ms': between(0, 300, random),
    'group.min.session.timeout.ms': 1_000,
  };
}

function drawCoordinatorSettings(random: SeededRandom, electionTimeoutMs: number): Readonly<Record<string, number>> {
  return {
    'session.timeout.min.ms': 500,
    'election.timeout.ms': electionTimeoutMs,
    'heartbeat.interval.ms': Math.min(100, electionTimeoutMs >> 2),
    'session.disconnect.grace.ms': between(100, 1_000, random),
    'snapshot.threshold.entries': random.chance(0.5) ? between(16, 100, random) : 20_000,
    'watch.history.entries': random.chance(0.3) ? between(0, 20, random) : 65_536,
  };
}

function drawWeather(random: SeededRandom): Weather {
  const draw = random.nextFloat();
  if (draw < 0.55) return 'mixed';
  if (draw < 0.7) return 'quorum';
  return draw < 0.85 ? 'slow-quorum' : 'damage';
}

/** `alone` damages logs. They must be synced and have another replica. */
function drawAmbushes(random: SeededRandom, topics: readonly TopicParameters[]): Weather {
  const mayDamage = topics.some((topic) => topic.minInSync >= 2 && topic.replicas >= 3 && topic.flushBeforeAck);
  return pick(mayDamage ? ambushWeathers : ambushWeathers.filter((weather) => weather !== 'alone'), random);
}

/** Settings that make the awaited moment happen while the ambush waits for it. */
function ambushSettings(weather: Weather, random: SeededRandom): Readonly<Record<string, number>> {
  if (weather === 'alone') return { 'log.flush.offset.checkpoint.interval.ms': 1_000 + random.nextInt(2_000) };
  if (weather !== 'overtaking') return {};
  return { 'replica.lag.time.max.ms': 500 + random.nextInt(1_000), 'controlled.shutdown.timeout.ms': 3_000 };
}

function drawGroup(random: SeededRandom): GroupParameters {
  const members = Array.from({ length: between(2, 3, random) });
  return {
    protocol: pick(groupProtocols, random),
    styles: members.map(() => pick(memberStyles, random)),
    statics: members.map(() => random.chance(0.25)),
    workMs: between(1, 30, random),
    settingsOf: {
      classic: {
        'partition.assignment.strategy': pick(['range', 'roundrobin', 'sticky', 'cooperative-sticky'], random),
        'session.timeout.ms': between(1_500, 5_000, random),
        'heartbeat.interval.ms': between(200, 500, random),
      },
      consumer: { 'group.protocol': 'consumer', 'group.remote.assignor': pick(['', 'uniform', 'range'], random) },
    },
    settings: { 'max.poll.interval.ms': between(5_000, 15_000, random), 'max.poll.records': between(50, 500, random) },
  };
}

/** Broker settings for members that use KIP-848. */
function serverAssigned(random: SeededRandom): Readonly<Record<string, number>> {
  return {
    'group.consumer.min.session.timeout.ms': 1_000,
    'group.consumer.session.timeout.ms': between(1_500, 5_000, random),
    'group.consumer.min.heartbeat.interval.ms': 100,
    'group.consumer.heartbeat.interval.ms': between(200, 500, random),
  };
}

/** A whole number from `min` to `max`. */
function between(min: number, max: number, random: SeededRandom): number {
  return min + random.nextInt(max - min + 1);
}

export function pick<Item>(items: readonly Item[], random: { nextInt(maxExclusive: number): number }): Item {
  return items[random.nextInt(items.length)] as Item;
}
