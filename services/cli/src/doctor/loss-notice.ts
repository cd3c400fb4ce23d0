import type { Admin, RecordsToDelete, TopicPartition } from '@naru/client';
import {
  cutAt,
  deletionImpact,
  extentsOf,
  lengthOf,
  removalImpact,
  resetImpact,
  retentionImpact,
  type SettingsChange,
  upTo,
} from '@naru/client/internal';
import { groupBy } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { readEach } from '../batches.ts';
import { remark } from '../flags.ts';
import { partitionName } from '../partitions.ts';
import { brokerAsker, viewBroker } from './cluster-view.ts';

// Commands say what they destroy before they act. The notices go to standard error, because scripts parse the
// standard output of Kafka's tools. The user may lack the permission to count, which must not prevent the command.

const timeoutMs = 2_000;
/** The brokers refuse to delete these topics or their records. */
const brokerTopics = ['__consumer_offsets', '__transaction_state', '__naru_schedules'];

/** Without `targets`, all records of the topics are deleted. */
export async function announceDeletion(
  admin: Admin,
  topics: readonly string[],
  targets?: readonly RecordsToDelete[],
): Promise<void> {
  const extents = await extentsOf(
    admin,
    topics.filter((topic) => !brokerTopics.includes(topic)),
  );
  const befores = new Map(targets?.map((target) => [partitionName(target), Number(target.beforeOffset)]));
  const spans = extents.spans.flatMap((span) => {
    const before = targets === undefined ? -1 : (befores.get(partitionName(span)) ?? 0);
    // The brokers refuse an offset beyond the end.
    return before > span.end ? [] : { ...span, before: before < 0 ? span.end : before };
  });
  announce(extents.unknown);
  const scheduled = targets === undefined ? await admin.listScheduledTopics({ timeoutMs }).catch(() => []) : [];
  for (const { topic, waiting } of scheduled) {
    if (waiting > 0 && topics.includes(topic)) remark(`Deleting ${waiting} scheduled records of ${topic}.`);
  }
  for (const [topic, own] of groupBy(spans, (span) => span.topic)) {
    if (lengthOf(own) > 0) remark(`Deleting ${upTo(lengthOf(own), 'record')} of ${topic}.`);
  }
  announce(await deletionImpact(admin, spans));
}

export interface Reset {
  readonly group: Parameters<typeof resetImpact>[1];
  readonly offsets: Parameters<typeof cutAt>[1];
}

/** Also for a dry run. */
export async function announceResets(admin: Admin, resets: readonly Reset[]): Promise<void> {
  const { spans, unknown } = await extentsOf(
    admin,
    resets.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)),
  );
  announce(unknown);
  const impactOf = ({ group, offsets }: Reset): Promise<string[]> => resetImpact(admin, group, cutAt(spans, offsets));
  for await (const [, sentences] of readEach(resets, impactOf)) announce(sentences);
}

/** Without `isSelected`, the groups themselves are deleted, which the brokers refuse while they have members. */
export async function announceRemoval(
  admin: Admin,
  groupIds: readonly string[],
  isSelected?: (place: TopicPartition) => boolean,
): Promise<void> {
  if (groupIds.length === 0) return;
  const groups = await admin
    .describeGroups(groupIds, { timeoutMs })
    .settled()
    .catch(() => undefined);
  if (groups === undefined) return remark('Could not count what the groups have not processed.');
  const affected = groups.filter(({ members }) => members.length === 0 || isSelected);
  for await (const [, sentences] of readEach(affected, (group) => removalImpact(admin, group, isSelected)))
    announce(sentences);
}

/** Without `topics`, the change is one of the brokers' defaults. */
export async function announceRetention(
  admin: Admin,
  topics: readonly string[] | undefined,
  { set, remove }: Omit<SettingsChange, 'of'>,
): Promise<void> {
  const impact = await retentionImpact(admin, topics, { of: topics ? 'topic' : 'broker', set, remove }, Date.now());
  announce([...impact.topics, ...impact.groups]);
  for (const name of topics ?? []) await announceExpiry(admin, name, { set, remove });
}

function announce(sentences: readonly string[]): void {
  for (const sentence of sentences) remark(sentence);
}

/** The brokers refuse this change for their own topics, but cannot know which topics hold the state of a service. */
async function announceExpiry(admin: Admin, name: string, { set, remove }: Omit<SettingsChange, 'of'>): Promise<void> {
  const key = 'cleanup.policy';
  if (!remove.includes(key) && !String(set[key]).includes('delete')) return;
  const [described] = await admin
    .describeConfigs([{ type: 'topic', name }], { timeoutMs })
    .settled()
    .catch(() => []);
  if (described?.entries.find((entry) => entry.name === key)?.value !== 'compact') return;
  process.stderr.write(
    `Warning: without ${key}=compact, retention deletes even the latest records of ${name}. ` +
      'If the schema registry, Connect or a Streams application keeps its state there, that state will be lost.\n',
  );
}

/** Only the broker of a damaged log can count its lost records, and it reports them in a condition. */
export async function announceUncleanElection(admin: Admin): Promise<void> {
  const ask = brokerAsker(createNodeRuntime(), admin);
  for (const broker of (await admin.describeCluster()).brokers) {
    const examined = await viewBroker(admin, ask, broker).catch(() => undefined);
    const damage = examined?.reports[0]?.conditions.find(({ name }) => name === 'log-damaged');
    if (damage !== undefined) process.stderr.write(`Broker ${broker.id}: ${damage.text}.\n`);
  }
}
