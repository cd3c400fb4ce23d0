// Generated names change when an operator is added or removed. An old topic is then unused, or has another owner.
import { type Admin, AuthorizationError, type Client, type CommittedOffset } from '@naru/client';
import { TopologyError } from '../errors.ts';
import { generatedTopics } from '../topology/generated-topics.ts';
import type { Topology } from '../topology/topology.ts';
import { taskGroups } from './plan.ts';
import { shiftedNames } from './shifted-names.ts';

const changelog = /-changelog$/;
const repartition = /-(repartition|subscription-(registration|response)(-\d{10})?-topic)$/i;
const generatedName = /(?<=^|-)(KSTREAM|KTABLE|COGROUPKSTREAM)-/;
const poll = { ms: 100, countMax: 300 };

/** Throws if the application would resume at its offsets without its state, or without the records in transit. */
export async function refuseRenamedTopics(
  client: Client,
  admin: Admin,
  topology: Topology,
  applicationId: string,
): Promise<void> {
  const existing = (await admin.listTopics()).map(({ name }) => name);
  const groups = taskGroups(topology, applicationId, existing);
  const changelogs = groups.flatMap((group) => group.changelogs.map(({ topic }) => topic));
  const repartitions = groups.flatMap((group) => group.repartitionSources.map(({ topic }) => topic));
  const used = new Set<unknown>([
    ...changelogs,
    ...groups.flatMap(({ topics }) => topics),
    ...topology.globals.map(({ topic }) => topic),
    ...topology.nodes.map((node) => node.kind === 'sink' && node.topic),
  ]);
  const isMissing = (topic: string): boolean => topic.startsWith(`${applicationId}-`) && !existing.includes(topic);
  const [newChangelogs, newRepartitions] = [changelogs.filter(isMissing), repartitions.filter(isMissing)];
  const hasSuccessor = (topic: string): boolean =>
    changelog.test(topic)
      ? newChangelogs.length > 0
      : repartition.test(topic) && (newRepartitions.length > 0 || used.has(topic.replace(repartition, '-changelog')));
  const unused = existing.filter((name) => name.startsWith(`${applicationId}-`) && !used.has(name));
  const replaced = unused.filter(hasSuccessor);
  if (replaced.length === 0 && generatedTopics(topology).length === 0) return;
  const offsets = await admin.listGroupOffsets(applicationId);
  if (offsets.every(({ offset }) => offset === undefined)) return;
  const groupIds = replaced.length === 0 ? [] : (await admin.listGroups()).map(({ groupId }) => groupId);
  const left: string[] = [];
  for (const topic of replaced)
    if (isOwn(topic, applicationId, groupIds) && (await hasUnread(client, topic, offsets))) left.push(topic);
  const reset = `reset the application with kafka-streams-application-reset --application-id ${applicationId}`;
  const stores = left.filter((topic) => changelog.test(topic));
  if (stores.length > 0) {
    const names = stores.map((topic) => `'${topic.slice(applicationId.length + 1).replace(changelog, '')}'`);
    throw new TopologyError(
      `a store would start empty, because ${newChangelogs.join(', ')} does not exist, while no store uses ` +
        `${stores.join(', ')}. If a store was renamed, as by a new operator before it, set its option 'store' to the ` +
        `old name: ${names.join(', ')}. If it was removed, delete the unused topic. To rebuild all state, ${reset}`,
    );
  }
  if (left.length > 0)
    throw new TopologyError(
      `no operator reads ${left.join(', ')}, whose records have not all been processed. Restore the old name with the ` +
        "option 'name', or run the previous version until its lag is 0. To discard the records, delete the unused " +
        `topic. To process all input again, ${reset}`,
    );
  for (const [kept, other] of shiftedNames(topology, { applicationId, existing, unused }, offsets)) {
    const isEmpty = async (topic: string): Promise<boolean> =>
      isMissing(topic) || !(await hasUnread(client, topic, offsets));
    if ((await isEmpty(kept)) && (await isEmpty(other))) continue;
    const change = isMissing(other) ? 'is new' : used.has(other) ? 'has changed places with it' : 'is unused';
    throw new TopologyError(
      `${kept} may hold the records of another operator, because its name is generated and ${other} ${change}. ` +
        "Give each new operator a name of its own, and keep the old name of each other one, with the option 'store' " +
        "or 'name'. describe() of the previous version shows the old names. If an operator was removed and no name " +
        `has changed, delete its topic. To rebuild all state, ${reset}`,
    );
  }
}

/** The topics of the application `orders-v2` also have the prefix of `orders`. */
function isOwn(topic: string, applicationId: string, groupIds: readonly string[]): boolean {
  const generatedAt = topic.slice(applicationId.length + 1).search(generatedName);
  if (generatedAt >= 0) return generatedAt === 0;
  return !groupIds.some((id) => id.length > applicationId.length && topic.startsWith(`${id}-`));
}

/** Reads the topic, because its offsets also count transaction markers and aborted records. */
async function hasUnread(client: Client, topic: string, offsets: readonly CommittedOffset[]): Promise<boolean> {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  try {
    consumer.assign((await consumer.partitionsFor(topic)).map(({ partition }) => ({ topic, partition })));
    for (const one of offsets) if (one.topic === topic && one.offset !== undefined) consumer.seek(one, one.offset);
    for (let count = 0; consumer.lag().some(({ lag }) => lag !== 0n); count++)
      if ((await consumer.poll(poll.ms)).length > 0 || count === poll.countMax) return true;
    return false;
  } catch (error) {
    // An application may read all of its own topics.
    if (error instanceof AuthorizationError) return false;
    throw error;
  } finally {
    await consumer.close();
  }
}
