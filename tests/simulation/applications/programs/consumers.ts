import type { Client, ConsumerOptions, GroupAssignor, RebalanceListener } from '@naru/client';
import { careless, listener } from '../callbacks.ts';
import { expectToSettle, watched } from '../calls.ts';
import { Inputs, skip } from '../model/inputs.ts';
import { ignore, type Program } from '../program.ts';
import { groupId, partitionsOf, session } from '../stage.ts';
import { Acknowledger } from './acknowledger.ts';
import { commits, lookups, steering } from './consumer-actions.ts';
import { deserializers, Handler } from './handlers.ts';
import { close, shutDown, startClient } from './lifecycle.ts';
import { type AnyConsumer, Reader, type Way } from './reader.ts';
import { steadyConsumer } from './steady.ts';
import { endTransactions, transactional } from './transactions.ts';
import { producerSettings } from './writer.ts';

type Options = ConsumerOptions<unknown, unknown>;

/** After its time limit, the close of a client waits this long for a worker. */
const workerGraceMs = 2_000;

export async function consumerProgram(program: Program, ways: readonly Way[] | 'exactly once'): Promise<void> {
  const { stage } = program;
  const isExact = ways === 'exactly once';
  if (!isExact && program.inTurn([false, true, false, false])) return steadyConsumer(program, ways[0] as Way);
  const inputs = new Inputs(program);
  await stage.createTopics('in', 'other', isExact ? 'out' : 'dead');
  await inputs.write();
  await stage.committed();
  stage.onCommit((offsets) => inputs.checkCommit(offsets));

  const client = startClient(program);
  const hasWorker = program.chance(0.25);
  if (hasWorker) await startJob(program, client);
  const group = groupSettings(program);
  const enableAutoCommit = !isExact && program.chance(0.8);
  const reading = isExact ? {} : readingOptions(program);
  inputs.isAcknowledged = reading.acknowledgementMode === 'explicit';
  const options: Options = {
    ...reading,
    ...group,
    ...decoding(program, inputs),
    ...program.some({ maxPollRecords: 3, maxPartitionFetchBytes: 250, autoCommitIntervalMs: 50 }),
    ...(group.partitionAssignmentStrategy === 'own' && { assignors: [assignor(program, program.carelessness)] }),
    enableAutoCommit,
  };
  const consumer = watched(program, 'Consumer', client.consumer(options));
  const hasVisitor = steer(program, consumer, group, isExact ? [] : commits(program, consumer, inputs));

  if (hasWorker && program.chance(0.6)) expectToSettle(program, 'the early close', closeEarly(program, client, inputs));
  const { UnrecoverableError, PostponeError } = program.sdk;
  const handler = new Handler(program, client, [new UnrecoverableError('invalid'), new PostponeError(50)]);
  handler.completesRecords = !inputs.isAcknowledged;
  const acknowledger = inputs.isAcknowledged ? new Acknowledger(program, consumer) : undefined;
  const reader = new Reader(program, consumer, {
    inputs,
    handler,
    acknowledger,
    repeatUnfinished: reading.repeatUnfinished,
  });
  const runExactlyOnce = async (): Promise<void> => {
    await using producer = client.producer({ ...producerSettings(program), ...transactional });
    await reader.runExactlyOnce(producer);
  };
  const reads = isExact ? [runExactlyOnce] : ways.map((way) => () => reader[way]());
  if (acknowledger && ways.includes('records')) reads.push(() => reader.feed());
  expectToSettle(
    program,
    'the main function',
    reader.restart(reads).then(() => (program.isClosing ? undefined : close(program, consumer))),
  );
  const isFinished = (): boolean => inputs.open().every((input) => acknowledger?.forgotten.has(input));
  await shutDown(program, [client, consumer], isFinished, hasWorker ? workerGraceMs : 0);

  if (isExact) await endTransactions(program);
  const offsets = await stage.committed();
  await inputs.readLetters();
  inputs.checkCommit(offsets);
  if (isExact) await inputs.checkExactlyOnce(offsets);
  const isCalm = !(hasVisitor || program.hasActed || program.isDisturbed || program.isHurried);
  if (isCalm && !acknowledger?.wasDuringClose && enableAutoCommit && `${ways}` === 'run')
    inputs.checkAllCommitted(offsets);
}

/** Gives the consumer its partitions, and plans calls at any moment. Returns whether another member joins. */
function steer(program: Program, consumer: AnyConsumer, group: Options, actions: (() => unknown)[]): boolean {
  const [isMember, onRebalance] = [program.chance(0.8), rebalanceListener(program)];
  const attach = (): void =>
    isMember ? consumer.subscribe(program.pick([['in'], /^in$/]), onRebalance) : consumer.assign(partitionsOf('in'));
  attach();
  const hasVisitor = isMember && program.chance(0.4);
  if (hasVisitor) void visitGroup(program, group);
  program.actions.push(() => lookups(program, consumer), ...steering(program, consumer, attach), ...actions);
  for (let count = program.pick([0, 2, 6]); count > 0; count--)
    void program.sleep(program.moment()).then(() => (program.isClosing ? undefined : program.act()));
  return hasVisitor;
}

function readingOptions(program: Program): Options {
  if (program.chance(0.65)) return program.some({ repeatUnfinished: program.chance(0.5) }, 0.2);
  const limits = { maxUnacknowledgedRecords: program.pick([3, 8]), acknowledgementWarningMs: 500 };
  return { acknowledgementMode: 'explicit', ...program.some(limits) };
}

/** The client closes this worker before its consumer, and the job delays that. */
async function startJob(program: Program, client: Client): Promise<void> {
  const worker = client.worker({ groupId: 'jobs', topics: ['in'] }, async () => {
    await program.until(() => program.isClosing);
    await program.sleep(300);
  });
  await program.until(() => worker.health().runningJobs > 0);
}

async function closeEarly(program: Program, client: Client, inputs: Inputs): Promise<void> {
  await program.until(() => program.isClosing || inputs.all.some(({ wasDelivered }) => wasDelivered));
  await close(program, client, workerGraceMs);
}

function groupSettings(program: Program): Options {
  const partitionAssignmentStrategy = program.pick(['range', 'cooperative-sticky', 'own']);
  const classic = { groupProtocol: 'classic', partitionAssignmentStrategy, ...session } as const;
  const protocol = program.pick([classic, { groupProtocol: 'consumer' }]);
  // In an earlier release, a group without the setting would read nothing, and so meet none of its other faults.
  const reset = program.some({ autoOffsetReset: 'earliest' }, program.sdk.isEarlier ? 1 : 0.1);
  return { groupId, ...reset, defaultApiTimeoutMs: 4_000, maxPollIntervalMs: 8_000, ...protocol };
}

/** Causes two rebalances with a member that commits nothing. */
export async function visitGroup(program: Program, group: Options): Promise<void> {
  await program.sleep(program.moment());
  program.note('another member joins');
  const assignors = [assignor(program, 0)];
  const visitor = program.stage.observer.consumer({ ...group, assignors, enableAutoCommit: false });
  visitor.subscribe(['in']);
  visitor.run({}, ignore).catch(ignore);
  await program.sleep(300 + program.moment());
  program.note('the other member leaves');
  await visitor.close();
}

function decoding(program: Program, inputs: Inputs): Options {
  const policy = program.pick(['fail', 'skip', 'raw']);
  if (program.chance(0.5)) {
    const parts = deserializers(program, inputs, (input) => policy === 'skip' && skip([input]));
    return { ...parts, onDeserializationError: policy };
  }
  const body = careless(program, `onDeserializationError (${policy})`, { isAwaited: true, carelessness: 0.7 });
  return {
    ...deserializers(program, inputs, ignore),
    onDeserializationError: ({ partition, offset }) =>
      body([], policy, (isOk, how) => {
        if (isOk && policy === 'skip' && how !== 'returns nothing')
          skip(inputs.all.filter(({ id }) => id === `${partition}@${offset}`));
      }),
  };
}

function rebalanceListener(program: Program): RebalanceListener {
  const names = ['onJoining', 'onPartitionsAssigned', 'onPartitionsRevoked', 'onPartitionsLost'];
  return program.some(Object.fromEntries(names.map((name) => [name, listener(program, name, { isAwaited: true })])));
}

function assignor(program: Program, carelessness: number): GroupAssignor {
  const assign = careless(program, 'assignor', { isAwaited: true, carelessness });
  const userData = careless(program, 'userData', { carelessness });
  return Object.freeze<GroupAssignor>({
    name: 'own',
    protocols: ['eager'],
    userData: (state) => userData([state], null),
    assign: (counts, members) => {
      const shareOf = (index: number) => partitionsOf('in').filter((_, each) => each % members.length === index);
      return assign([counts, members], new Map(members.map(({ memberId }, index) => [memberId, shareOf(index)])));
    },
    onAssignment: listener(program, 'onAssignment', { carelessness }),
  });
}
