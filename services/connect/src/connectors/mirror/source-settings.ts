import type { PluginSettings } from '../../api/plugin.ts';
import { lossSetting } from '../../data/loss.ts';
import { flowSettings, replicas, seconds } from './settings.ts';
import { topicSyncSettings } from './topic-sync.ts';

export const sourceSettings = {
  ...flowSettings,
  ...topicSyncSettings,
  'refresh.topics.enabled': { type: 'boolean', default: true, doc: 'Whether a running task looks for new topics.' },
  'refresh.topics.interval.seconds': { ...seconds, default: 30, doc: 'How often new topics and partitions are found.' },
  'sync.topic.configs.enabled': { type: 'boolean', default: true, doc: 'Whether changed topic settings are copied.' },
  'sync.topic.configs.interval.seconds': { ...seconds, default: 600, doc: 'How often topic settings are copied.' },
  'sync.topic.acls.enabled': {
    type: 'boolean',
    default: false,
    refuse: (isEnabled: boolean) => (isEnabled ? 'ACLs are not copied: create them with kafka-acls.sh' : undefined),
    doc: 'Must be false, because ACLs are not copied.',
  },
  'emit.offset-syncs.interval.seconds': { ...seconds, default: 5, doc: 'How often the offset maps are stored.' },
  'offset-syncs.topic.replication.factor': { ...replicas, doc: 'The replication factor of the topic of offset maps.' },
  'source.consumer.auto.offset.reset': {
    type: 'string',
    oneOf: ['earliest', 'latest'],
    default: 'earliest',
    doc: 'Where the copy of a partition without a stored offset starts.',
  },
  'source.consumer.isolation.level': {
    type: 'string',
    oneOf: ['read_committed', 'read_uncommitted'],
    default: 'read_committed',
    doc: 'With read_uncommitted, the records of aborted transactions are copied as ordinary records.',
  },
  'skip.keyless.enabled': {
    type: 'boolean',
    default: false,
    doc: 'Whether records without a key are skipped and reported if their topic is compacted. Otherwise their partition waits.',
  },
  ...lossSetting,
} as const satisfies PluginSettings;
