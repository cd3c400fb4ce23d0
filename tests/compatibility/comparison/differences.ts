/** The reviewed list of everything that a user can observe to differ between releases. See README.md. */
import * as streams from '../../streams/claims.ts';
import { absent, type Difference } from './compare.ts';
import * as connect from './connect/claims.ts';
import { earlierDifferences } from './differences-0.4.0.ts';

export const differences: readonly Difference[] = [
  ...earlierDifferences,
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The SQL sink rounds a time with too many fractional digits and warns, unless it widens the column.',
    claims: connect.roundedTimes,
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The SQL sink does not alter a `timestamp` column for zoned times, unless it sees the source gain a zone.',
    claims: connect.keptTimestampColumns,
  },
  { since: '0.5.0', kind: 'corrected result', summary: 'A column that 0.3.0 filled keeps its format.' },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A table that 0.3.0 captured keeps its schemas, so its keys keep their partitions.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: 'A changed copy of a well-known type of Protobuf can be written with either name of a field.',
    claims: connect.wellKnownEdits,
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The initial snapshot of change capture again succeeds with a single free WAL sender.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: 'Brokers and coordinators have a `host.id`, which the descriptions of the cluster include.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      '`/v1/can-restart?scope=host` answers for all nodes of a host, and the condition `clock-wrong` reports a wrong clock.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'New topics and rebalances spread replicas over hosts. `racks-not-spread` and `naru doctor` report replicas, or a majority of coordinators, that share one of several hosts.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'Records expire by the median clock of the hosts, and `LogAppendTime` is corrected for a clock that is over a minute ahead.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      "Records without timestamps expire when a second replica's file is old too, or after another `retention.ms`.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'With `min.insync.replicas=1`, the eligible leader replicas briefly include the last follower, and a partition with two replicas elects a leader after `recovery.wait.max.ms`.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: 'A setting of a share group that 0.3.0 accepted is stored again, with a warning if it cannot apply.',
    claims: [
      /share\.(session\.timeout|heartbeat\.interval|record\.lock\.duration)\.ms=(1|1000|15001|60001)/,
      /share\.(delivery\.count\.limit|partition\.max\.record\.locks)=(11|4001|40000|50000)/,
      /share\.auto\.offset\.reset=by_duration:P1Y|errors\.deadletterqueue\.topic\.name=(__jobs|a\/b)/,
    ].map(({ source }) => ({
      probe: 'commands',
      key: new RegExp(`status of configs .* (${source})`),
      before: '1',
      after: '0',
    })),
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'A broker rejects records shortly before its disk is full, and a node reserves about 1 MiB or more, so that retention can still free space.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'While a disk is full or hung, retention runs every 2 seconds, and a full broker ignores `file.delete.delay.ms`.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Below `min.insync.replicas`, the committed part of an expired segment expires.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The `-stray` directory of a truncation holds only the removed batches, under their first offset.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'A new leader deletes records up to its known high watermark before it answers `DeleteRecords` with `OFFSET_NOT_AVAILABLE`.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The size of a disk is computed from the fragment size of its file system.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: '`disk-filling` also fires four hours ahead and names topics, and `NaruTopicFillsDisk` is a new alert.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      '`DeleteTopics` deletes nothing for an outdated id, a name with the id of another topic, or a topic that is listed twice.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A setting that lets retention delete from `__consumer_offsets` or `__transaction_state` is rejected.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'If a data directory ignores case, a topic that differs from another only in case is rejected.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A registry whose topic has lost its beginning assigns ids above the first offset.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The log of a deleted topic is deleted instead of quarantined when its name is reused.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      '`kafka-configs.sh` warns when a compacted topic gets the policy `delete`, and `store-expires` and `replicas-differ` are new conditions.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: 'Partition directories have empty `*.proof` files, and offset checkpoints have further checksum lines.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'In new versions of a Protobuf subject, a field keeps its number instead of taking that of its position.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'With `use.latest.version` or `use.schema.id`, a time is converted to the registered unit, and a logical type of another kind is refused.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      '`avroSerde` converts a decimal or a time of another version to the scale or unit of its schema, and fails if that is not exact.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'In an expanded payload of `EventRouter`, a number such as `30.00` is a `double`, as in Debezium.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: '`kafka-replica-verification.sh` reads the comma in `t{1,3}` as a part of the count.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      'Sources have `partition.by`, and converters have `subject.compatibility` and `wrapper.for.arrays`, and write a narrowed integer with its registered type.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      "Connect's regular expressions accept atomic groups, possessive quantifiers, back references and inner flags.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      '`naru verify` exits with status 2 instead of 0 if it could not compare a selected row, column, topic or share group.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      '`naru verify` fails under row-level security, requires text to be identical in a column of another type, and ignores the padding of `char(n)`.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'In a worker, crashes and lost locks do not count toward `retry.attempts`.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'The last delivery of a job that may have crashed a process runs alone in its process, and a worker that has lost locks lowers its concurrency for a while.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: "A client's explicit `isolationLevel: 'read_committed'` applies to its workers, or they warn.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'Retries and dead letters have the original record, and the size of a dead letter is limited by its topic instead of the client.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A client asks the broker again about a topic for which it was not authorized.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A reset of a share group to an offset below the log start stores the log start.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      'Dead jobs can be listed and retried, and `listShareGroupOffsets` has `unprocessed`, `deadLetterTopic` and `deadLetterProblem`.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'Without `publication.autocreate.mode`, a new publication has only the selected tables, so that writes to other tables cannot fail.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Change capture fails if a failover or a restore has left a gap in its changes.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      '`snapshot.on.schema.change` also reads a table again after a partition is reattached, its publication is altered, or it is rewritten without being published by name.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A change of the key in a partition whose root has no replica identity is a delete and a create.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A task of change capture or polling that was replaced while it was suspended stores no offsets.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: 'The status of a connector can have `warnings`, and `naru repair` copies a table again.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: "A dropped table keeps an offset with `gone`, and change capture leaves out the SQL sink's own tables.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The SQL and Redis sinks reject the writes of a task that has lost its partitions.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'The database ends a transaction of the SQL sink that is idle for 15 seconds, and the batch is written again.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'In the SQL sink, an upsert that violates a unique index gives way to a later record of its key.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A sink without `flush` that has stood still for 2 seconds commits before it writes again.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      'With upserts and `delete.enabled`, the other topics of the SQL sink continue while a change event does not fit its table.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      'The SQL sink writes change events without a key, evolves `uuid` and `json` columns to text, and creates keys of many text columns in MySQL.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'In Streams, sessions, sliding windows and joins of streams stay open and retained through their last millisecond.',
    claims: streams.windowLifetimes,
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A left or outer join of streams emits an unmatched record exactly when its window closes.',
    claims: streams.unmatchedRecords,
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'In Streams, the old value in the update of a table is the value that the table forwarded last.',
    claims: streams.oldValues,
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'A late record is dropped and logged if its window has expired from a cogroup, or if `suppress` has closed it after a join or a cogroup.',
    claims: streams.expiredCogroups,
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'A cached table of Streams forwards every update where merging would change a final result.',
    claims: streams.unmergedUpdates,
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      "A join of windowed tables keeps the windows that the other side still needs, and sees a window with `emit: 'window-closes'` only after it was emitted.",
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: '`TopologyTestDriver` has the option `flush`, and a cogroup can repartition several unnamed streams.',
  },
  {
    since: '0.5.0',
    kind: 'closed security hole',
    summary: 'Setting the dead-letter topic of a share group, or letting it copy records, needs Write on that topic.',
  },
  {
    since: '0.5.0',
    kind: 'closed security hole',
    summary:
      "A client's pattern has at most 32,767 characters when it is expanded. A larger one could exhaust a broker's memory.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'The lag of a group leaves out deleted offsets, and is never negative.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'The conditions `records-lost` and `jobs-discarded` report what a group has lost, so `naru doctor` exits with status 1.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      'Conditions name a group to users who may describe it, and commands warn of lost records and of a dead-letter topic without the required prefix.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: "In the console's API, a group has `losses`, and a connector has `warnings`.",
    claims: [
      { probe: 'http', key: /console \S+ GET \/group\?\S+ -> \$\.losses/, before: absent, after: '[]' },
      { probe: 'http', key: /console \S+ GET \/connector\S+ -> \$(\[\])?\.warnings/, before: absent, after: 'present' },
    ],
  },
  {
    since: '0.5.0',
    kind: 'closed security hole',
    summary:
      'Descriptions of transactions and groups, heartbeats and error messages do not name a topic that the user may not describe.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      "A described setting has its real source, and the broker's settings as synonyms. Kafka's clients also see Kafka's unused broker settings.",
    claims: [
      {
        probe: 'commands',
        key: /.*configs.*--describe.*/s,
        rewrite: (before) => before.replace('DEFAULT_CONFIG:cleanup.policy', 'DEFAULT_CONFIG:log.cleanup.policy'),
      },
    ],
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Delete on the cluster permits the deletion of every topic, as in Kafka.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      "Deleting the offset of an unknown partition, an empty list of assignments, a listener's TLS setting for all brokers, and a member's change of its protocol type are errors.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: "In Kafka's protocol, mistaken or denied admin, group and offset requests have Kafka's errors and fields.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'Consumer and streams groups start with epoch 2, and a described member keeps a partition until it has revoked it.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Concurrent appends to a list setting, and subtractions from it, all take effect.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary: '`cleanup.policy` can be empty, which keeps all records, and a client can create `__consumer_offsets`.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      'A listener on `localhost` binds 127.0.0.1, and also `::1` if the name resolves to it. `naru cluster start` sets `metrics.host=localhost` and quotes paths with spaces.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      "`remote.storage.enable=true` enables tiered storage once backup is enabled, and the related settings and ListOffsets queries have Kafka's meaning.",
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Fetch responds in the order of the request, and a follower answers ListOffsets with the replica id -2.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary:
      '`naru doctor` exits with status 1 if another broker answers at an advertised address, and for the new conditions `address-shared` and `listener-missing`.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      '`naru certificates` has `--dry-run`, and `aws-up.yml` checks the archive and the free plan before it creates hosts.',
  },
  { since: '0.5.0', kind: 'addition', summary: 'The archives and the image contain `@aws-sdk/client-s3`.' },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Streams rebuilds a store from its changelog if its checkpoint is from another cluster.',
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Fetch 4 and 5 receive `NOT_LEADER_OR_FOLLOWER` instead of `KAFKA_STORAGE_ERROR`.',
  },
  {
    since: '0.5.0',
    kind: 'addition',
    summary:
      '`kafka-get-offsets.sh` and `listOffsets` accept `earliest-local`, `latest-tiered` and `earliest-pending-upload`.',
  },
];
