import type { Admin, RecordsToDelete } from '@naru/client';
import { createNodeRuntime } from '@naru/runtime/node';
import { brokerAsker, viewBroker } from './cluster-view.ts';

// Commands say how many records they drop before they act. The notices go to standard error, because scripts parse the
// standard output of Kafka's tools. The user may lack the permission to count, which must not prevent the command.

const timeoutMs = 2_000;
/** The brokers refuse to delete these topics or their records. */
const brokerTopics = ['__consumer_offsets', '__transaction_state', '__naru_schedules'];

/** Without `targets`, all records of the topics are deleted. Offsets also count transaction markers and gaps. */
export async function announceDeletion(
  admin: Admin,
  topics: readonly string[],
  targets?: readonly RecordsToDelete[],
): Promise<void> {
  const notices = [...new Set(topics)].map(async (topic) => {
    if (brokerTopics.includes(topic)) return '';
    const ranges = await admin.fetchTopicOffsets(topic, { timeoutMs }).catch(() => undefined);
    if (ranges === undefined) return `Could not count the records of ${topic}.\n`;
    let count = 0;
    for (const { partition, low, high } of ranges) {
      const target = targets?.find((each) => each.topic === topic && each.partition === partition);
      const before = Number(targets === undefined ? -1 : (target?.beforeOffset ?? 0));
      if (before <= Number(high)) count += Math.max(0, (before < 0 ? Number(high) : before) - Number(low));
    }
    return count === 0 ? '' : `Deleting up to ${count} records of ${topic}.\n`;
  });
  const scheduled = targets === undefined ? await admin.listScheduledTopics({ timeoutMs }).catch(() => []) : [];
  for (const { topic, waiting } of scheduled) {
    if (waiting > 0 && topics.includes(topic))
      process.stderr.write(`Deleting ${waiting} scheduled records of ${topic}.\n`);
  }
  process.stderr.write((await Promise.all(notices)).join(''));
}

/** The brokers refuse this change for their own topics, but cannot know which topics hold the state of a service. */
export async function announceExpiry(
  admin: Admin,
  name: string,
  { set, remove }: { readonly set: Readonly<Record<string, unknown>>; readonly remove: readonly string[] },
): Promise<void> {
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
