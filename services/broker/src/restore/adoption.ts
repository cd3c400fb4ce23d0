import { type CoordinatorSession, readTree, type WriteOperation, type Znode } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { encodeBackupState } from '../metadata/backup-state.ts';
import { applySnapshot } from '../metadata/metadata-builder.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import { encodePartitionState } from '../metadata/partition-state-codec.ts';
import { decodeProducerIdBlock, encodeProducerIdBlock } from '../metadata/producer-id-block.ts';
import { type Claim, createIfMissing } from '../metadata/registration.ts';
import { encodeConfig, encodeControllerEpoch, encodeTopic } from '../metadata/znode-codecs.ts';
import { encodeJson, ZnodeFields } from '../metadata/znode-fields.ts';
import { paths, rootPaths } from '../metadata/znode-paths.ts';
import {
  type AdoptedTopic,
  type AdoptionInput,
  type BrokerReport,
  catalogsOf,
  epochStep,
  planAdoption,
} from './adoption-plan.ts';
import { clusterDefaults, isInherited } from './catalog.ts';
import { decodeReport, encodeReport, type LogReport } from './log-report.ts';

/** The restore creates `root` and the `lost` znodes. */
export const recoveryPaths = {
  root: '/recovery',
  done: '/recovery/done',
  lock: '/recovery/lock',
  lost: (brokerId: number): string => `/recovery/lost-${brokerId}`,
  /** The state of the broker's download from a backup. */
  progress: (brokerId: number): string => `/recovery/progress-${brokerId}`,
  /** Names the parts of the broker's report. */
  report: (brokerId: number): string => `/recovery/report-${brokerId}`,
  /** The metadata accounts for the logs of this broker. */
  adopted: (brokerId: number): string => `/recovery/adopted-${brokerId}`,
  parts: '/recovery/part-',
} as const;

const partBytes = 512 * 1024;
const operationsPerWrite = 1_000;
const bytesPerWrite = 2 * 1024 * 1024;
/** Ids are derived from the clock, a thousand per millisecond. This step covers a clock that was an hour ahead. */
const producerIdStep = 3_600_000_000;
const empty = new Uint8Array();

type Znodes = ReadonlyMap<string, Znode>;

/** Writes the report in parts, and then names them in one write together with the claim of the broker id. */
export async function publishReport(
  session: CoordinatorSession,
  brokerId: number,
  report: LogReport,
  claim: () => Promise<Claim>,
): Promise<void> {
  for (const path of rootPaths) if (path !== paths.brokerIds) await createIfMissing(session, path, empty);
  const bytes = encodeReport(report);
  const parts: string[] = [];
  for (let start = 0; start < bytes.length; start += partBytes) {
    const path = `${recoveryPaths.parts}${session.id}-${parts.length}`;
    await session.write([{ kind: 'create', path, data: bytes.subarray(start, start + partBytes) }]);
    parts.push(path);
  }
  const path = recoveryPaths.report(brokerId);
  const kind = (await session.exists(path)) === undefined ? 'create' : 'set-data';
  await session.write([{ kind, path, data: encodeJson({ brokerId, parts }) }, ...(await claim()).writes]);
}

/**
 * Completes the recovery if all brokers have reported. Otherwise returns the missing brokers. Fails with `node-exists`
 * while another broker holds the lock, which ends with that broker's session, and so do its writes. The plan can be
 * applied again after an interruption, because no broker acts on the metadata before `done` exists.
 */
export async function adopt(session: CoordinatorSession, logger: Logger): Promise<readonly number[]> {
  await session.write([{ kind: 'create', path: recoveryPaths.lock, data: empty, ephemeral: true }]);
  const { nodes, zxid } = await readTree(session);
  const znodes: Znodes = new Map(nodes.map((node) => [node.path, node]));
  if (znodes.has(recoveryPaths.done)) return [];
  const root = znodes.get(recoveryPaths.root) as Znode;
  const request = ZnodeFields.parse(root.path, root.data);
  const input: AdoptionInput = {
    image: applySnapshot(emptyImage, nodes, zxid, (err) => logger.error({ err }, 'could not decode a restored znode')),
    baseZxid: request.integer('base_zxid', 0, Number.MAX_SAFE_INTEGER),
    generation: root.stat.czxid,
    reports: nodes.filter(({ path }) => /^\/recovery\/report-\d+$/.test(path)).map((node) => readReport(node, znodes)),
  };
  const expected = new Set([...request.integers('brokers'), ...catalogsOf(input)[0].brokers]);
  const missing = [...expected].filter(
    (id) => !znodes.has(recoveryPaths.report(id)) && !znodes.has(recoveryPaths.lost(id)),
  );
  if (missing.length > 0) return missing;

  const topics = planAdoption(input);
  const contents = new Map([...topics.flatMap(topicContents), ...clusterContents(input, znodes)]);
  await writeInBatches(session, writesFor(contents, znodes));
  const last = [
    ...input.reports.map(({ brokerId }) => recoveryPaths.adopted(brokerId)),
    paths.brokerIds,
    recoveryPaths.done,
  ];
  await session.write([
    ...last.filter((path) => !znodes.has(path)).map((path) => ({ kind: 'create', path, data: empty }) as const),
    ...nodes
      .filter(({ path }) => path.startsWith(recoveryPaths.parts))
      .map(({ path }) => ({ kind: 'delete', path }) as const),
  ]);
  for (const { name, assignment, isGuessed } of topics) {
    if (input.image.topicNames.has(assignment.topicId)) continue;
    const settings = isGuessed ? '; its settings are unknown, so it has unlimited retention' : '';
    logger.warn({ topic: name, partitions: assignment.replicas.length }, `adopted a topic${settings}`);
  }
  logger.warn({ topics: topics.length }, 'reconciled the restored metadata with the logs of the brokers');
  return [];
}

function readReport({ path, data, stat }: Znode, znodes: Znodes): BrokerReport {
  const fields = ZnodeFields.parse(path, data);
  const bytes = Buffer.concat(fields.texts('parts').map((part) => znodes.get(part)?.data ?? empty));
  return { ...decodeReport(path, bytes), brokerId: fields.integer('brokerId'), brokerEpoch: stat.mzxid };
}

type Content = readonly [path: string, data: Uint8Array];

/** The settings come first, so that an interrupted attempt does not leave a topic with the default retention. */
function topicContents({ name, assignment, config, states }: AdoptedTopic): Content[] {
  return [
    [paths.topicConfig(name), encodeConfig(config)],
    [paths.topic(name), encodeTopic(assignment)],
    [paths.partitions(name), empty],
    ...states.flatMap((state, partition): Content[] => [
      [paths.partition(name, partition), empty],
      [paths.partitionState(name, partition), encodePartitionState(state)],
    ]),
  ];
}

function clusterContents(input: AdoptionInput, znodes: Znodes): Content[] {
  const { image, generation, reports } = input;
  const block = znodes.get(paths.producerIdBlock);
  const allocated = block === undefined ? 0 : decodeProducerIdBlock(block.path, block.data).last;
  const last = Math.max(allocated, generation, ...reports.map(({ producerIdMax }) => producerIdMax)) + producerIdStep;
  const [{ defaults, brokerDefaults, backup }] = catalogsOf(input);
  const inherited = new Map([[clusterDefaults, defaults], ...(brokerDefaults ?? [])]);
  const configs = [...new Set([...inherited.keys(), ...(brokerDefaults ? image.brokerConfigs.keys() : [])])].map(
    (key): Content => {
      const others = [...(image.brokerConfigs.get(key) ?? [])].filter(([name]) => !isInherited(name));
      return [paths.brokerConfig(key), encodeConfig(new Map([...others, ...(inherited.get(key) ?? [])]))];
    },
  );
  return [
    [paths.producerIdBlock, encodeProducerIdBlock({ brokerId: 0, first: last, last })],
    [paths.controllerEpoch, encodeControllerEpoch(image.controllerEpoch + epochStep)],
    ...configs,
    ...(backup === undefined ? [] : [[paths.backup, encodeBackupState(backup)] as const]),
  ];
}

function* writesFor(contents: ReadonlyMap<string, Uint8Array>, znodes: Znodes): Generator<WriteOperation> {
  // A topic that was created again may have fewer partitions than its restored predecessor.
  for (const path of [...znodes.keys()].reverse()) {
    if (path.startsWith(`${paths.topics}/`) && !contents.has(path)) yield { kind: 'delete', path };
  }
  for (const [path, data] of contents) {
    const existing = znodes.get(path);
    if (existing === undefined) yield { kind: 'create', path, data };
    else if (Buffer.compare(existing.data, data) !== 0) yield { kind: 'set-data', path, data };
  }
}

async function writeInBatches(session: CoordinatorSession, operations: Iterable<WriteOperation>): Promise<void> {
  const batch: WriteOperation[] = [];
  let bytes = 0;
  for (const operation of operations) {
    batch.push(operation);
    bytes += 'data' in operation ? operation.data.length : 0;
    if (batch.length < operationsPerWrite && bytes < bytesPerWrite) continue;
    await session.write(batch.splice(0));
    bytes = 0;
  }
  if (batch.length > 0) await session.write(batch);
}
