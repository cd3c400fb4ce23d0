import type { GroupListing } from '@naru/client';
import { deletionImpact, extentsOf, lengthOf, retentionImpact, type Span, upTo } from '@naru/client/internal';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import type { Operation } from '../api-types.ts';
import type { TopicImage } from '../broker-view.ts';
import { findGroups } from '../cluster/find-ids.ts';
import { groupsOfTopic } from '../cluster/groups.ts';
import { settingsOf } from '../cluster/settings.ts';
import { replicationFactorOf, topicNamed } from '../cluster/topics.ts';
import type { Fields } from '../fields.ts';
import { counted, type Planner, patiently } from './plan.ts';
import { resolvePositions, spanOf } from './positions.ts';

const validateOnly = { validateOnly: true };
const groupsMax = 10_000;
const stateTopics = ['__consumer_offsets', '__transaction_state', '__naru_schedules'];

/** The permission is checked first, so that the response does not reveal whether the topic exists. */
export function topicIn(input: Fields, operation: Operation, { user, view }: ApiRequest): TopicImage {
  const name = input.text('topic');
  user.require(operation, 'topic', name);
  if (operation === 'delete' && stateTopics.includes(name)) {
    throw new HttpError(400, `${name} is an internal topic, which the brokers manage`);
  }
  return topicNamed(view, name);
}

export const createTopic: Planner = async (input, { user, access }) => {
  const name = input.only('name', 'partitions', 'replicationFactor', 'settings').text('name');
  if (!user.may('create', 'cluster')) user.require('create', 'topic', name);
  const { set: configs } = input.has('settings') ? settingsIn(input) : { set: {} };
  const [partitions, replicationFactor] = [input.optionalCount('partitions'), input.optionalCount('replicationFactor')];
  const topic = { name, partitions, replicationFactor, configs };
  const [checked] = await access.admin.createTopics([topic], validateOnly).orThrow();
  const replicas = checked?.replicationFactor ?? replicationFactor;
  return {
    summary: `Create the topic ${name}.`,
    columns: ['Setting', 'Value'],
    rows: [
      ['Partitions', checked?.partitions ?? partitions ?? 'default'],
      ['Replication factor', replicas ?? 'default'],
      ...Object.entries<string>(configs),
    ],
    warnings:
      replicas === 1
        ? ['With one replica, the loss of a disk loses records.']
        : availabilityOf(Object(configs)['min.insync.replicas'], replicas),
    apply: async (admin) => {
      await admin.createTopics([topic], patiently).orThrow();
      return `The topic ${name} was created.`;
    },
  };
};

export const alterTopic: Planner = async (input, request) => {
  const image = topicIn(input.only('topic', 'settings'), 'alter-configs', request);
  const { name, id, config } = image;
  const resource = { type: 'topic', name } as const;
  const { set, remove } = settingsIn(input);
  await request.access.admin.incrementalAlterConfigs([{ resource, set, remove }], validateOnly).orThrow();
  const current = await settingsOf(request.view, request.access.admin, resource);
  const changed = [...Object.keys(set), ...remove].filter((setting) => set[setting] !== config.get(setting));
  const rows = changed.map((setting) => {
    const { value, inherited } = current.find((one) => one.name === setting) ?? {};
    return [setting, value ?? '', set[setting] ?? inherited ?? ''] as const;
  });
  const minimum = rows.find(([setting]) => setting === 'min.insync.replicas');
  const nowMs = request.view.runtime.clock.wallMs();
  const change = {
    of: 'topic',
    set: Object.fromEntries(Object.entries(set).filter(([key]) => changed.includes(key))),
    remove,
  } as const;
  const impact = await retentionImpact(request.access.admin, [name], change, nowMs);
  const losses = [...rows.flatMap((row) => lossOf(...row) ?? []), ...impact.topics, ...impact.groups];
  return {
    summary:
      rows.length === 0
        ? `${name} already has these settings.`
        : `Change ${counted(rows.length, 'setting')} of ${name}.`,
    columns: ['Setting', 'Before', 'After'],
    rows,
    warnings: [...losses, ...availabilityOf(minimum?.[2], replicationFactorOf(image))],
    confirmation: losses.length === 0 ? undefined : name,
    basis: [id, rows],
    apply: async (admin) => {
      await admin.incrementalAlterConfigs([{ resource, set, remove }]).orThrow();
      return `The settings of ${name} were changed.`;
    },
  };
};

/** Describes what a value of `min.insync.replicas` means for a topic, unless it is both available and durable. */
function availabilityOf(minimum: string | undefined, replicas: number | undefined): string[] {
  if (minimum === undefined || replicas === undefined) return [];
  if (Number(minimum) === 1)
    return replicas > 1 ? ['With min.insync.replicas=1, a write with acks=all may be stored on only one broker.'] : [];
  if (Number(minimum) < replicas) return [];
  const cause = `The topic has ${counted(replicas, 'replica')}, and min.insync.replicas=${minimum} requires all of them.`;
  return [`${cause} It will reject writes with acks=all whenever one of its brokers is down or restarts.`];
}

/** Describes how the new value of a setting can destroy records. */
function lossOf(setting: string, before: string, after: string): string | undefined {
  const limit = (text: string): number => (Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text));
  if (/^retention\.(?:ms|bytes)$/.test(setting) && !(limit(after) >= limit(before))) {
    return `Records beyond the lower ${setting} will be deleted.`;
  }
  if (setting === 'cleanup.policy' && after.split(',').some((policy) => !before.includes(policy.trim()))) {
    return 'The new cleanup.policy deletes records that the current policy keeps.';
  }
  if (setting === 'unclean.leader.election.enable' && /true/i.test(after) && !/true/i.test(before)) {
    return 'An unclean leader election loses acknowledged records.';
  }
  return undefined;
}

function settingsIn(input: Fields): { set: Record<string, string>; remove: string[] } {
  const settings = input.object('settings');
  const given = settings.names.filter((name) => settings.has(name));
  return {
    set: Object.fromEntries(given.map((name) => [name, settings.value(name) === '' ? '' : settings.text(name)])),
    remove: settings.names.filter((name) => !settings.has(name)),
  };
}

export const addPartitions: Planner = async (input, request) => {
  const { name: topic, id, partitions } = topicIn(input.only('topic', 'partitions'), 'alter', request);
  const count = input.count('partitions');
  await request.access.admin.createPartitions([{ topic, count }], validateOnly).orThrow();
  return {
    summary: `Add ${counted(count - partitions.length, 'partition')} to ${topic}.`,
    columns: ['Setting', 'Before', 'After'],
    rows: [['Partitions', partitions.length, count]],
    warnings: [
      'Partitions cannot be removed. New records of a key may go to another partition than its earlier records.',
    ],
    basis: [id, partitions.length],
    apply: async (admin) => {
      await admin.createPartitions([{ topic, count }], patiently).orThrow();
      return `${topic} now has ${count} partitions.`;
    },
  };
};

/** Records that are written after the preview are kept. */
export const deleteRecords: Planner = async (input, request) => {
  const image = topicIn(input.only('topic', 'partition', 'before'), 'delete', request);
  const { name, id, config } = image;
  if (config.get('cleanup.policy')?.includes('delete') === false) {
    throw new HttpError(400, `records cannot be deleted from ${name}, because its cleanup.policy lacks 'delete'`);
  }
  const positions = (await resolvePositions(input, 'before', image, request)).filter((one) => one.offset > one.first);
  const spans = positions.map(spanOf);
  const records = upTo(lengthOf(spans), 'record');
  return {
    summary: positions.length === 0 ? `${name} has no records before this position.` : `Delete ${records} of ${name}.`,
    columns: ['Partition', 'First offset', 'New first offset', 'Deleted, at most', 'Kept, at most'],
    rows: positions.map(({ partition, first, offset, end }) => [
      partition,
      first,
      offset,
      offset - first,
      end - offset,
    ]),
    warnings: ['Deleted records cannot be restored.', ...(await groupLosses(request, name, spans))],
    confirmation: name,
    basis: id,
    apply: async (admin) => {
      const targets = positions.map(({ topic, partition, offset }) => ({ topic, partition, beforeOffset: offset }));
      await admin.deleteRecords(targets, patiently).orThrow();
      return `Deleted ${records} of ${name}.`;
    },
  };
};

async function groupLosses(request: ApiRequest, topic: string, spans: readonly Span[]): Promise<string[]> {
  let omitted = 0;
  const candidates = async (): Promise<readonly GroupListing[]> => {
    const { items, omittedCount } = await findGroups(request, { topic, limit: groupsMax });
    omitted = omittedCount;
    return items;
  };
  const losses = await deletionImpact(request.access.admin, spans, { candidates });
  return omitted === 0 ? losses : [...losses, `${counted(omitted, 'further group')} of ${topic} were not checked.`];
}

export const deleteTopic: Planner = async (input, request) => {
  const { name: topic, id, partitions } = topicIn(input.only('topic'), 'delete', request);
  // An offline group coordinator must not prevent the deletion.
  const readers = groupsOfTopic({ ...request, topic }).then(
    ({ groups }) =>
      groups.length === 0 ? [] : [`These groups read the topic: ${groups.map((one) => one.id).join(', ')}.`],
    () => ['The groups that read the topic could not be determined.'],
  );
  const scheduled = request.access.admin.listScheduledTopics().then(
    (topics) =>
      topics
        .filter((row) => row.topic === topic && row.waiting > 0)
        .map(({ waiting }) => `${counted(waiting, 'scheduled record')} will never be delivered.`),
    () => ['The scheduled records of the topic could not be counted.'],
  );
  const { spans } = await extentsOf(request.access.admin, [topic]);
  const counts = new Map(spans.map((span) => [span.partition, lengthOf([span])]));
  const losses = await groupLosses(request, topic, spans);
  return {
    summary: `Delete the topic ${topic} with all its records.`,
    columns: ['Partition', 'Records, at most'],
    rows: partitions.map((_, i) => [i, counts.get(i) ?? 'unknown']),
    warnings: ['A deleted topic cannot be restored.', ...(await readers), ...losses, ...(await scheduled)],
    confirmation: topic,
    basis: id,
    apply: async (admin) => {
      await admin.deleteTopics([topic], patiently).orThrow();
      return `The topic ${topic} was deleted.`;
    },
  };
};
