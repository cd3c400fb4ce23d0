import { errorCodes, kafkaError } from '@naru/kafka-protocol';
import { coordinatorId, leaderId, memberId, until, type WireProducer } from './wire-producer.ts';

/** A request, with the versions in which producers of each transaction protocol send it. */
export interface Probe {
  readonly versions: { readonly 1: readonly number[]; readonly 2: readonly number[] };
  readonly send: (producer: WireProducer, version: number) => Promise<number>;
}

export interface Situation {
  readonly name: string;
  /** Brings a new transactional id into the situation. */
  readonly prepare: (producer: WireProducer) => Promise<void>;
  /** The default is `probes`. */
  readonly probes?: Readonly<Record<string, Probe>>;
  /** The transaction coordinator is killed after `prepare`. Only the last situation can do this. */
  readonly killsCoordinator?: boolean;
}

const produceVersions = { 1: [3, 10, 11], 2: [12] };
const offsetVersions = { 1: [0, 1, 2, 3, 4], 2: [5, 6] };
const endVersions = { 1: [0, 1, 2, 3, 4], 2: [5] };

const partitionProbes = {
  Produce: { versions: produceVersions, send: (p, version) => p.produce(version) },
  'Produce to another partition': { versions: produceVersions, send: (p, version) => p.produce(version, 1) },
  TxnOffsetCommit: { versions: offsetVersions, send: (p, version) => p.commitOffset(version) },
} satisfies Record<string, Probe>;

export const probes: Readonly<Record<string, Probe>> = {
  InitProducerId: { versions: { 1: [0, 4], 2: [5] }, send: (p, version) => p.init(version) },
  'InitProducerId with epoch': { versions: { 1: [3, 4], 2: [5] }, send: (p, version) => p.init(version, p.identity) },
  AddPartitionsToTxn: { versions: { 1: [0, 1, 2, 3], 2: [] }, send: (p, version) => p.addPartition(version) },
  'AddPartitionsToTxn of a broker': { versions: { 1: [4, 5], 2: [] }, send: (p, v) => p.addAsBroker(v, false) },
  'AddPartitionsToTxn to verify': { versions: { 1: [4, 5], 2: [] }, send: (p, v) => p.addAsBroker(v, true) },
  AddOffsetsToTxn: { versions: { 1: [0, 1, 2, 3, 4], 2: [] }, send: (p, version) => p.addOffsets(version) },
  ...partitionProbes,
  'EndTxn commit': { versions: endVersions, send: (p, version) => p.end(version, true) },
  'EndTxn abort': { versions: endVersions, send: (p, version) => p.end(version, false) },
};

const absentTopicId = 'AQIDBAUGBwgJCgsMDQ4PEA';
const newest = { 1: [4], 2: [5] };
const newestOffsets = { 1: [3, 4], 2: [5, 6] };
const invalidProbes: Readonly<Record<string, Probe>> = {
  'InitProducerId with timeout 0': { versions: newest, send: (p, version) => p.init(version, undefined, 0) },
  'InitProducerId with a long timeout': { versions: newest, send: (p, version) => p.init(version, undefined, 1e9) },
  'InitProducerId with id but no epoch': {
    versions: newest,
    send: (p, version) => p.init(version, { ...p.identity, producerEpoch: -1 }),
  },
  'AddPartitionsToTxn, unknown partition': { versions: { 1: [3], 2: [] }, send: (p, v) => p.addPartition(v, 9) },
  'Produce, unknown partition': { versions: produceVersions, send: (p, version) => p.produce(version, 9) },
  'TxnOffsetCommit, unknown partition': {
    versions: newestOffsets,
    send: (p, version) => p.commitOffset(version, { partitionIndex: 9 }),
  },
  'TxnOffsetCommit, long metadata': {
    versions: newestOffsets,
    send: (p, version) => p.commitOffset(version, { committedMetadata: 'x'.repeat(5_000) }),
  },
  'TxnOffsetCommit, unknown group': {
    versions: newestOffsets,
    send: (p, version) =>
      p.commitOffset(version, { groupId: p.resources.absentGroupId, generationId: 3, memberId: 'gone' }),
  },
  'TxnOffsetCommit, unknown member': {
    versions: newestOffsets,
    send: (p, version) => p.commitOffset(version, { generationId: 3, memberId: 'gone' }),
  },
  'TxnOffsetCommit, old member epoch': {
    versions: newestOffsets,
    send: (p, version) => p.commitOffset(version, { generationId: 0, memberId }),
  },
  'TxnOffsetCommit, unknown topic': {
    versions: newestOffsets,
    send: (p, version) => p.commitOffset(version, { name: 'absent', topicId: absentTopicId }),
  },
};

const transient: ReadonlySet<number> = new Set([
  errorCodes.CONCURRENT_TRANSACTIONS,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.NOT_COORDINATOR,
  errorCodes.NOT_ENOUGH_REPLICAS,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
]);

/** Retries a step of a preparation as a client does. */
async function must(producer: WireProducer, send: () => Promise<number>): Promise<void> {
  const code = await until(producer.connections.brokers, 'a request to succeed', async () => {
    const code = await send();
    return transient.has(code) ? undefined : code;
  });
  if (code !== errorCodes.NONE) throw new Error(`a preparing request failed with ${kafkaError(code).name}: ${send}`);
}

async function initialize(p: WireProducer, timeoutMs?: number): Promise<void> {
  await must(p, () => p.init(4, undefined, timeoutMs));
  p.adopt();
}

async function write(p: WireProducer): Promise<void> {
  if (p.protocol === 1) await must(p, () => p.addPartition(3));
  await must(p, () => p.produce(p.protocol === 1 ? 11 : 12));
}

async function open(p: WireProducer, timeoutMs?: number): Promise<void> {
  await initialize(p, timeoutMs);
  await write(p);
}

async function openWithGroup(p: WireProducer): Promise<void> {
  await open(p);
  if (p.protocol === 1) await must(p, () => p.addOffsets(3));
}

async function addAbsentGroup(p: WireProducer): Promise<void> {
  if (p.protocol === 1) await must(p, () => p.addOffsets(3, p.resources.absentGroupId));
}

async function end(p: WireProducer, committed: boolean): Promise<void> {
  await must(p, () => p.end(p.protocol === 1 ? 4 : 5, committed));
  await p.reach(committed ? 'CompleteCommit' : 'CompleteAbort');
}

async function timeOut(p: WireProducer): Promise<void> {
  await open(p, 4_000);
  await p.reach('CompleteAbort');
}

async function expire(p: WireProducer): Promise<void> {
  await open(p);
  await end(p, true);
  p.adopt();
  await p.reach('');
}

/** Another producer takes the transactional id. */
const replace = (p: WireProducer): Promise<void> => must(p, () => p.init(4));
/** The producer requests a new epoch for itself (KIP-360). */
const bump = (p: WireProducer): Promise<void> => must(p, () => p.init(4, p.identity));
const commit = (p: WireProducer): Promise<void> => end(p, true);
const abort = (p: WireProducer): Promise<void> => end(p, false);
const adopt = (p: WireProducer): void => p.adopt();

/** The producer continues with the identity that it had before `steps`. */
function stale(...steps: readonly Step[]): Step {
  return async (p) => {
    const { identity } = p;
    for (const step of steps) await step(p);
    p.identity = identity;
  };
}

function shift(id: number, epoch: number): Step {
  return (p) => {
    p.identity = { producerId: p.identity.producerId + id, producerEpoch: p.identity.producerEpoch + epoch };
  };
}

function misdirect(p: WireProducer): void {
  p.coordinators = { transaction: leaderId, group: coordinatorId };
}

type Step = (producer: WireProducer) => void | Promise<void>;

function situation(name: string, ...steps: readonly Step[]): Situation {
  return {
    name,
    prepare: async (producer) => {
      for (const step of steps) await step(producer);
    },
  };
}

export const situations: readonly Situation[] = [
  { ...situation('invalid request', openWithGroup, addAbsentGroup), probes: invalidProbes },
  situation('initialized', initialize),
  situation('open', open),
  situation('open, group added', openWithGroup),
  situation('committed', open, commit, adopt),
  situation('aborted', open, abort, adopt),
  situation('committed, response lost', open, commit),
  situation('aborted, response lost', open, abort),
  situation('committed, delayed into the next transaction', open, stale(commit, adopt, write)),
  situation('epoch bumped, response lost', initialize, bump),
  situation('epoch bumped while open, response lost', open, bump),
  situation('timed out', timeOut),
  situation('timed out, then replaced', timeOut, replace),
  situation('timed out, then epoch bumped', timeOut, bump, adopt),
  situation('replaced while idle', initialize, replace),
  situation('replaced while open', open, replace),
  situation('replaced, successor open', open, stale(replace, adopt, write)),
  situation('replaced, successor committed', initialize, stale(replace, adopt, write, commit)),
  situation('expired', expire),
  situation('expired, then replaced', expire, replace),
  situation('expired, then epoch bumped', expire, bump, adopt),
  situation('expired, then epoch bumped, response lost', expire, bump),
  situation('wrong producer id', open, shift(1_000_000, 0)),
  situation('epoch from the future', open, shift(0, 5)),
  situation('wrong coordinator', openWithGroup, misdirect),
  { ...situation('coordinator killed', openWithGroup), probes: partitionProbes, killsCoordinator: true },
];
