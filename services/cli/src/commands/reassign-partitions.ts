import type { Admin, PartitionOutcome } from '@naru/client';
import { createNodeRuntime } from '@naru/runtime/node';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, describeTopics, withClient } from '../connection.ts';
import { type FlagValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { partitionName, partitionNames, sortedPartitions } from '../partitions.ts';
import {
  cancelMoves,
  neededMoves,
  requestMoves,
  startMoves,
  verifyMoves,
  withDirectories,
} from '../reassign/directories.ts';
import { list, verify } from '../reassign/progress.ts';
import { formatPlacements, type Placement, readReassignment, readTopics } from '../reassign/reassignment-file.ts';
import {
  clearDirectoryThrottles,
  clearThrottles,
  throttleDirectories,
  throttleMoves,
  throttleOf,
} from '../reassign/throttle.ts';

const flags = {
  ...bootstrapFlags,
  generate: {
    kind: 'switch',
    doc: 'Propose an assignment of --topics-to-move-json-file to --broker-list, without moving anything',
  },
  execute: { kind: 'switch', doc: 'Start the moves of --reassignment-json-file' },
  verify: {
    kind: 'switch',
    doc: 'Show whether the moves of --reassignment-json-file have completed; if so, remove their throttle',
  },
  cancel: { kind: 'switch', doc: 'Cancel the moves of --reassignment-json-file and remove their throttle' },
  list: { kind: 'switch', doc: 'Show all moves that are in progress' },
  'reassignment-json-file': {
    kind: 'value',
    value: 'file',
    doc: 'Replicas of each partition: {"version":1,"partitions":[{"topic":"foo","partition":1,"replicas":[1,2,3]}]}',
  },
  'topics-to-move-json-file': {
    kind: 'value',
    value: 'file',
    doc: 'With --generate: {"topics":[{"topic":"foo"}],"version":1}',
  },
  'broker-list': { kind: 'value', value: '1,2,3', doc: 'With --generate: ids of the brokers to move the topics to' },
  'disable-rack-aware': { kind: 'switch', doc: 'With --generate: ignore the racks of brokers' },
  additional: { kind: 'switch', doc: 'With --execute: start the moves even if others are in progress' },
  'disallow-replication-factor-change': {
    kind: 'switch',
    doc: 'With --execute: reject moves that change the number of replicas',
  },
  'preserve-throttles': { kind: 'switch', doc: 'With --verify and --cancel: keep the throttle' },
  timeout: { kind: 'value', value: 'ms', default: '10000', doc: 'Timeout for the responses of the brokers' },
  throttle: {
    kind: 'value',
    value: 'bytes/s',
    doc: 'With --execute: maximum rate at which each broker replicates moving partitions; -1: no limit (default: no limit)',
  },
  'replica-alter-log-dirs-throttle': {
    kind: 'value',
    value: 'bytes/s',
    doc: 'With --execute: maximum rate at which each broker copies replicas between its log directories; -1: no limit',
  },
  'bootstrap-controller': {
    kind: 'value',
    value: 'host:port',
    doc: 'Not supported; use --bootstrap-server',
    compatibility: 'rejected',
  },
} as const;

type Values = FlagValues<typeof flags>;
const actions = ['generate', 'execute', 'verify', 'cancel', 'list'] as const;

export const command: Command<typeof flags> = {
  name: 'reassign-partitions',
  summary: 'Moves partitions to other brokers or log directories.',
  usage:
    'kafka-reassign-partitions.sh --bootstrap-server <host:port> --generate|--execute|--verify|--cancel|--list [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const action = actionOf(values);
    // For this command, --broker-list contains broker IDs rather than addresses to connect to.
    const { 'broker-list': _, ...connection } = values;
    const timeoutMs = wholeNumber('timeout', values.timeout, 1);
    const work = { generate, execute, verify: verifyAll, cancel, list: listAll }[action];
    return withClient(connection, { 'default.api.timeout.ms': timeoutMs }, (client) => work(client.admin(), values));
  },
};

function actionOf(values: Values): (typeof actions)[number] {
  const given = actions.filter((action) => values[action]);
  const [action] = given;
  if (given.length !== 1 || action === undefined) {
    throw new UsageError('Command must include exactly one action: --generate, --execute, --verify, --cancel, --list');
  }
  for (const flag of ['throttle', 'replica-alter-log-dirs-throttle'] as const) {
    if (throttleOf(flag, values[flag]) !== undefined && action !== 'execute') {
      process.stderr.write(`--${flag} has no effect without --execute\n`);
    }
  }
  return action;
}

function placementsIn(values: Values): readonly Placement[] {
  const file = values['reassignment-json-file'];
  if (file === undefined) throw new UsageError('--reassignment-json-file is missing');
  return readReassignment(file);
}

/** Prints a new assignment of the topics to --broker-list, which spreads leaders evenly and replicas over racks. */
async function generate(admin: Admin, values: Values): Promise<number> {
  const file = values['topics-to-move-json-file'];
  const brokerList = values['broker-list'];
  if (file === undefined || brokerList === undefined) {
    throw new UsageError('--generate needs --topics-to-move-json-file and --broker-list');
  }
  const ids = brokerList.split(',').map((id) => wholeNumber('broker-list', id.trim(), 0));
  if (new Set(ids).size !== ids.length) throw new UsageError('--broker-list names a broker twice');
  const known = new Map((await admin.describeCluster()).brokers.map((broker) => [broker.id, broker]));
  const brokers = ids.map((id) => {
    const broker = known.get(id);
    if (broker === undefined) throw new CommandError(`broker ${id} of --broker-list is not registered`);
    return { id, hostId: broker.hostId, rack: values['disable-rack-aware'] ? undefined : broker.rack };
  });
  const racks = brokers.filter(({ rack }) => rack !== undefined).length;
  if (racks > 0 && racks < brokers.length) {
    throw new CommandError(
      'Not all brokers have rack information. Add --disable-rack-aware in command line to make replica assignment without rack information.',
    );
  }
  const { assignReplicas } = await import('@naru/broker');
  const { random } = createNodeRuntime();
  const current: Placement[] = [];
  const proposed: Placement[] = [];
  for (const { name, partitions } of await describeTopics(admin, readTopics(file))) {
    const replicationFactor = partitions[0]?.replicas.length ?? 1;
    const assigned = assignReplicas({ brokers, partitions: partitions.length, replicationFactor }, random);
    if (!assigned.ok)
      throw new CommandError(`${name} has ${replicationFactor} replicas, more than --broker-list has brokers`);
    for (const [index, { partition, replicas }] of partitions.entries()) {
      current.push({ topic: name, partition, replicas });
      proposed.push({ topic: name, partition, replicas: assigned.replicas[index] as readonly number[] });
    }
  }
  process.stdout.write(
    `Current partition replica assignment\n${formatPlacements(current)}\n\n` +
      `Proposed partition reassignment configuration\n${formatPlacements(proposed)}\n`,
  );
  return 0;
}

async function execute(admin: Admin, values: Values): Promise<number> {
  const wanted = placementsIn(values);
  if (!values.additional && (await admin.listPartitionReassignments()).length > 0) {
    throw new CommandError(
      'Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a new partition assignment in addition to the existing one.',
    );
  }
  const placements = await currentPlacements(admin, wanted);
  const moves = await neededMoves(admin, wanted);
  const back = moves.flatMap((move) => (move.current === undefined ? [] : { ...move, path: move.current }));
  const current = withDirectories(placements, back);
  process.stdout.write(
    `Current partition replica assignment\n\n${formatPlacements(current)}\n\n` +
      'Save this to use as the --reassignment-json-file option during rollback\n',
  );
  const directoryRate = throttleOf('replica-alter-log-dirs-throttle', values['replica-alter-log-dirs-throttle']);
  if (directoryRate !== undefined) await throttleDirectories(admin, wanted, directoryRate);
  // A broker that knows the directory of a new replica in advance does not have to copy the replica twice.
  const created = moves.filter((move) => move.current === undefined);
  await requestMoves(admin, created);
  const bytesPerSecond = throttleOf('throttle', values.throttle);
  if (bytesPerSecond !== undefined) await throttleMoves(admin, current, wanted, bytesPerSecond);
  const allowReplicationFactorChange = !values['disallow-replication-factor-change'];
  throwFailures(
    'reassigning',
    await admin.alterPartitionReassignments(wanted, { allowReplicationFactorChange }).settled(),
  );
  process.stdout.write(`Successfully started partition ${plural(wanted)} for ${partitionNames(wanted, ',')}\n`);
  await startMoves(admin, moves, Number(values.timeout));
  return 0;
}

/**
 * Returns the current replicas for a rollback. If a reassignment is in progress, these are the replicas from before it
 * started.
 */
async function currentPlacements(admin: Admin, wanted: readonly Placement[]): Promise<readonly Placement[]> {
  const topics = await describeTopics(admin, [...new Set(wanted.map(({ topic }) => topic))]);
  return wanted.map(({ topic, partition }) => {
    const found = topics.find(({ name }) => name === topic)?.partitions.find((each) => each.partition === partition);
    if (found === undefined) throw new CommandError(`Partition ${partitionName({ topic, partition })} does not exist`);
    return { topic, partition, replicas: found.replicas.filter((id) => !found.addingReplicas.includes(id)) };
  });
}

async function verifyAll(admin: Admin, values: Values): Promise<number> {
  const wanted = placementsIn(values);
  const isDone = await verify(admin, wanted);
  const areDirectoriesDone = await verifyMoves(admin, wanted);
  if (isDone && !values['preserve-throttles']) await clearThrottles(admin, topicsOf(wanted));
  if (areDirectoriesDone && !values['preserve-throttles']) await clearDirectoryThrottles(admin, wanted);
  return 0;
}

async function cancel(admin: Admin, values: Values): Promise<number> {
  const wanted = placementsIn(values);
  if ((await cancelMoves(admin, wanted)) && !values['preserve-throttles']) await clearDirectoryThrottles(admin, wanted);
  const ongoing = await admin.listPartitionReassignments(wanted);
  if (ongoing.length === 0) {
    process.stdout.write('None of the specified partition reassignments are active.\n');
    return 0;
  }
  const cancellations = ongoing.map(({ topic, partition }) => ({ topic, partition, replicas: null }));
  throwFailures('cancelling', await admin.alterPartitionReassignments(cancellations).settled());
  process.stdout.write(`Successfully cancelled partition ${plural(ongoing)} for: ${partitionNames(ongoing, ',')}\n`);
  if (!values['preserve-throttles']) await clearThrottles(admin, topicsOf(ongoing));
  return 0;
}

async function listAll(admin: Admin): Promise<number> {
  await list(admin);
  return 0;
}

function topicsOf(partitions: readonly { readonly topic: string }[]): readonly string[] {
  return [...new Set(partitions.map(({ topic }) => topic))];
}

function plural(partitions: readonly unknown[]): string {
  return partitions.length === 1 ? 'reassignment' : 'reassignments';
}

function throwFailures(doing: string, outcomes: readonly PartitionOutcome[]): void {
  const failed = sortedPartitions(outcomes.filter(({ error }) => error !== undefined));
  if (failed.length === 0) return;
  const lines = failed.map((outcome) => `${partitionName(outcome)}: ${outcome.error?.message}`);
  throw new CommandError(`Error ${doing} partition(s):\n${lines.join('\n')}`);
}
