/** The reviewed list of the differences between releases that the probes observe. See README.md. */
import * as streams from '../../streams/claims.ts';
import { correctedBatches } from './cluster/batch-claims.ts';
import * as options from './cluster/option-claims.ts';
import { absent, type Difference } from './compare.ts';
import * as connect from './connect/claims.ts';

const refusal = 'TopicAuthorizationError';

export const differences: readonly Difference[] = [
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'The SQL sink converts a value, widens its column or refuses its record if the database would change it.',
    claims: connect.checkedValues,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary:
      'Schemas have the default of an added `NOT NULL` column, Protobuf values keep nulls and logical types, and `schema.name.adjustment.mode` takes effect.',
    claims: connect.protobufSchemas,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'A JSON number without a schema is a `Decimal` if a double would change it.',
    claims: connect.exactJsonNumbers,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'Serializers refuse values that they would change, such as a `Map` in place of an object.',
    claims: connect.refusedValues,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary:
      "New and empty columns of the SQL sink have SQL's types and text for durations, bits, zoned times, JSON and the logical types in Protobuf, instead of internal numbers and bytes.",
    claims: connect.logicalColumns,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary:
      'Change capture keeps the time `24:00:00+00`, and refuses a time or an interval that exceeds its type in Connect.',
    claims: connect.capturedExtremes,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'Avro records of another version are converted as in Java.',
    claims: connect.avroResolution,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'A Protobuf field with a name such as `constructor` stays unset.',
    claims: connect.inheritedMembers,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'The well-known types of Protobuf have the field names of their files, such as `string_value`.',
    claims: connect.wellKnownNames,
  },
  {
    since: '0.4.0',
    kind: 'addition',
    summary:
      'Change capture and the SQL sink accept infinite and distant times, and more pairs of a type and a column.',
    claims: connect.storableValues,
  },
  {
    since: '0.4.0',
    kind: 'addition',
    summary: 'Serdes accept more valid Avro schemas, a `Uint8Array` for bytes, and decimal multiples in JSON Schema.',
    claims: connect.acceptedValues,
  },
  {
    since: '0.4.0',
    kind: 'addition',
    summary: 'The schema of a `varbit` with a limit has the parameter `varying`.',
    claims: connect.varyingBits,
  },
  {
    since: '0.4.0',
    kind: 'addition',
    summary: 'Share groups can be created, and have their own commands.',
    claims: [
      { probe: 'commands', key: /status of share-groups .*/, before: '1', after: '0' },
      { probe: 'scripts', key: /.* after a rejection.*/, before: absent, after: '0' },
    ],
  },
  {
    since: '0.4.0',
    kind: 'addition',
    summary: 'Responses of the schema registry have the fields of Confluent 8.',
    claims: [
      { probe: 'http', key: /registry .*\.schemaType/, before: absent, after: '"AVRO"' },
      { probe: 'http', key: /registry .*\.(ts|deleted)/, before: absent, after: /present|true|false/ },
      { probe: 'http', key: /registry \S+ GET \/schemas\/ids\/.*\.(subject|version)/, before: absent, after: /.+/ },
    ],
  },
  {
    since: '0.4.0',
    kind: 'addition',
    summary: "Responses of the console's API have more fields, such as `isInternal`, `aclTopic` and `obstacles`.",
    claims: [{ probe: 'http', key: /console .*\.(isInternal|aclTopic|obstacles)/, before: absent, after: /.+/ }],
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'In the console, the lag of a group without committed offsets is null instead of 0.',
    claims: [{ probe: 'http', key: /console \S+ GET \/groups\S* -> \$\.groups\[1\]\.lag/, before: '0', after: 'null' }],
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'The console counts the storage topics of Connect and the registry as internal topics.',
    claims: [
      { probe: 'http', key: /console \S+ GET \/topics\?search=connect\S* -> \$\.total/, before: '3', after: '0' },
    ],
  },
  {
    since: '0.4.0',
    kind: 'addition',
    summary:
      'The SQL sink can write identity columns, so its inserts in PostgreSQL have `OVERRIDING SYSTEM VALUE`. With `insert.mode=update`, a record that has only its key causes no `UPDATE`.',
    claims: connect.identityColumns,
  },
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
  {
    since: '0.5.0',
    kind: 'addition',
    summary: 'A changed copy of a well-known type of Protobuf can be written with either name of a field.',
    claims: connect.wellKnownEdits,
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
    kind: 'addition',
    summary: "In the console's API, a group has `losses`, and a connector has `warnings`.",
    claims: [
      { probe: 'http', key: /console \S+ GET \/group\?\S+ -> \$\.losses/, before: absent, after: '[]' },
      { probe: 'http', key: /console \S+ GET \/connector\S+ -> \$(\[\])?\.warnings/, before: absent, after: 'present' },
    ],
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
    kind: 'addition',
    summary: '`cleanup.policy` can be empty, which keeps all records, and a client can create `__consumer_offsets`.',
    claims: [
      {
        probe: 'commands',
        key: /status of configs .* cleanup\.policy=/,
        before: '1',
        after: '0',
        isRare: true,
        seed: 188_827_849,
      },
    ],
  },
  {
    since: '0.5.0',
    kind: 'corrected result',
    summary: 'Delete on the cluster permits the deletion of topics, as in Kafka.',
    claims: [
      {
        probe: 'permissions',
        key: /\w+ deleteTopics \w+ cluster=allow topic=(none|other-user)/,
        before: refusal,
        after: 'allowed',
      },
    ],
  },
  {
    since: '0.6.0',
    kind: 'closed security hole',
    summary: 'A Deny on a topic or a group overrides a permission on the cluster, unlike in Kafka.',
    claims: [
      {
        probe: 'permissions',
        key: /\w+ deleteTopics .* topic=(deny|allow-but-not-delete)/,
        before: 'allowed',
        after: refusal,
      },
      { probe: 'permissions', key: /\w+ createTopics .* topic=deny/, before: 'allowed', after: refusal },
    ],
  },
  {
    since: '0.6.0',
    kind: 'closed security hole',
    summary: '`allow.everyone.if.no.acl.found` does not permit the deletion of a topic that has ACLs.',
    claims: [
      {
        probe: 'permissions',
        key: /\w+ deleteTopics open cluster=none topic=other-user/,
        before: 'allowed',
        after: refusal,
      },
    ],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: "In Kafka's protocol, `DeleteTopics` again deletes a topic that is listed twice.",
    wrongBecause: 'The same call succeeds with 0.4.0, whose programs must keep working.',
    claims: [
      {
        probe: 'scripts',
        key: 'kafka: delete a topic that is named twice',
        before: 'ApiError',
        after: 'succeeds',
      },
    ],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: "The SDK's `deleteGroupOffsets` again succeeds for a deleted topic.",
    wrongBecause: 'The same call succeeds with 0.4.0, and the offsets are gone as it has requested.',
    claims: [
      {
        probe: 'scripts',
        key: /\w+: delete the offsets of a deleted topic/,
        before: 'UnknownTopicOrPartitionError',
        after: 'succeeds',
      },
    ],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: 'Discarded jobs are a note, with which `naru doctor` exits with status 0.',
    wrongBecause: 'The cluster is healthy, and the same check passes with 0.4.0.',
    claims: [{ probe: 'scripts', key: /\w+: status of the doctor after a rejection/, before: '1', after: '0' }],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: "A job with a dead letter of a worker is not reported as discarded in Kafka's protocol.",
    wrongBecause: 'A discarded job is one without a letter, and this job has one.',
    claims: [{ probe: 'scripts', key: 'kafka: losses after a rejection with a letter', before: '1', after: '0' }],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary:
      'The SQL sink creates no tables of its own with `auto.create=false`, or if a publication would include them.',
    wrongBecause: 'The setting forbids new tables, and a published table stops every subscriber that lacks it.',
    claims: [
      {
        probe: 'publications',
        key: 'tables in the managed schema',
        before: 'events,naru_connect_writers',
        after: 'events',
      },
      {
        probe: 'publications',
        key: 'tables in the published schema',
        before: 'events,naru_connect_writers',
        after: 'events',
      },
    ],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: 'Change capture delivers every insert of a selected table that is created later.',
    wrongBecause: 'PostgreSQL has committed three inserts, and 0.4.0 delivers all of them.',
    claims: [{ probe: 'publications', key: 'inserts of a later table', before: '3', after: '1,2,3' }],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: "In Kafka's protocol, `DescribeProducers` reports the timestamp of a producer's last batch.",
    wrongBecause: 'The field is the last timestamp that the producer sent. A clock gives each replica another value.',
    claims: [
      { probe: 'scripts', key: 'kafka: last timestamp of a producer', before: 'from a clock', after: 'from the log' },
    ],
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: 'An admin call that cannot apply `validateOnly` throws a `TypeError` instead of making the change.',
    wrongBecause: 'Every release documents the option as changing nothing.',
    claims: [
      ...options.refusedValidations,
      ...['naru', 'kafka'].map((protocol) => ({
        probe: 'scripts',
        key: `${protocol}: a topic outlasts a deletion with validateOnly`,
        before: 'false',
        after: 'true',
      })),
    ],
  },
  {
    since: '0.6.0',
    kind: 'addition',
    summary: '`send` has the option `timeoutMs`, which it used to ignore.',
    claims: options.sendTimeouts,
  },
  {
    since: '0.6.0',
    kind: 'corrected result',
    summary: 'The callbacks of `send` run in the `AsyncLocalStorage` context of `client.producer`.',
    wrongBecause: 'The callback of the second send has the store of the first.',
    claims: options.callbackContexts,
  },
  {
    since: '0.6.0',
    kind: 'addition',
    summary: '`describeCluster` has the option `includeFencedBrokers`.',
    claims: options.fencedBrokers,
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary: 'The changes of `admin.rebalancer` again support `validateOnly`.',
    wrongBecause: 'The same calls validate with 0.5.0, and change nothing.',
    claims: options.validatedRebalances,
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary: '`send` ignores a `timeoutMs` that is not a positive number, with a warning.',
    wrongBecause: 'The same calls send their records with 0.5.0.',
    claims: options.ignoredSendTimeouts,
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary: "`createAcls` does not mistake a field such as `description: 'db: orders'` for a host.",
    wrongBecause: 'The same call succeeds with 0.5.0, and the field asks for no restriction.',
    claims: options.describedAcls,
  },
  {
    since: '0.7.0',
    kind: 'addition',
    summary: '`listDeadJobs` accepts `validateOnly`, and `retryDeadJobs` accepts `validateOnly: false`.',
    claims: options.optionsOfDeadJobs,
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary: 'A batch is refused if its header has a wrong number of records, and wrong offsets in it are corrected.',
    wrongBecause: 'The batch was acknowledged, but no consumer could read it or continue after it.',
    claims: correctedBatches(/(countAndDelta|records)=.*/),
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary:
      'The leader takes the largest timestamp of a batch from its records, and applies the limits to each record.',
    wrongBecause: 'Searches missed records, retention deleted new ones, and the documented limits were not applied.',
    claims: correctedBatches(/.*/),
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary:
      'A broker that is short of memory serves small applications after a restart, and a full coordinator stops only metadata.',
    wrongBecause: 'Release 0.5.0 serves the same application with the same heaps.',
    claims: [{ probe: 'small heaps', key: /.*/, before: 'refused', after: 'served' }],
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary: 'A cron rule with fixed times runs once for each of them when the clocks change.',
    wrongBecause: 'A time of day was silently lost in spring, and delivered twice in autumn.',
    claims: [{ probe: 'cron', key: /fixed times: .*/, before: /after .* instead of .*/, after: 'as in the model' }],
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary: 'A row of an unselected table does not stop change capture.',
    wrongBecause: 'PostgreSQL has committed the orders, and 0.5.0 delivers all of them.',
    claims: [
      {
        probe: 'unselected',
        key: /orders beside unprintable rows in \w+/,
        before: 'the task fails',
        after: 'each once',
      },
      { probe: 'unselected', key: 'orders beside large rows', before: 'the task fails', after: 'each once' },
      ...connect.repeatedOrders,
    ],
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary: "A table that a stream looks up does not make the stream's records late in a repartition topic.",
    wrongBecause: 'The events are ordered, and both a plain count and 0.5.0 count all of them.',
    claims: [{ probe: 'table-lookups', key: /newer rows: .*/, before: 'too few', after: 'all' }],
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary:
      'A record that is far ahead, and that a filter drops before a repartition topic, does not make other records late.',
    wrongBecause: 'The records that reach the window are ordered, and a plain count has all of them.',
    claims: [{ probe: 'table-lookups', key: /dropped outliers: .*/, before: 'too few', after: 'all' }],
  },
  {
    since: '0.7.0',
    kind: 'corrected result',
    summary:
      'New input topics and partitions, and open transactions of other producers, do not make ordered records late.',
    wrongBecause: 'The records are ordered and acknowledged, and a plain count has all of them.',
    claims: [{ probe: 'table-lookups', key: /changing input: .*/, before: 'too few', after: 'all' }],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary: 'Filters and `mapValues` receive the records of several topics in time order.',
    wrongBecause: 'A filter saw a repetition before its original, unlike in 0.6.0 and in a plain merge by time.',
    claims: [{ probe: 'call-order', key: /.*/, before: 'in another order', after: 'as in a merge by time' }],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary: '`deadLetter: null` means none, and a promise from `onDeserializationError` is awaited.',
    wrongBecause: 'Failed records were committed without an error, a log line or a count.',
    claims: [{ probe: 'consumers', key: /failures: .*/, before: 'committed 20', after: 'committed 0' }],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary: 'A handler of `run` that fails during a shutdown creates no dead letter.',
    wrongBecause: 'Healthy records became dead letters, and were committed.',
    claims: [{ probe: 'consumers', key: 'shutdown', before: 'committed 1', after: 'committed 0' }],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary: 'Options with which the SDK hung or discarded records cause a `ConfigError`.',
    wrongBecause: 'The consumer handled no record, or skipped those for which it was told to throw.',
    claims: [{ probe: 'consumers', key: /options: .*/, before: /idle|committed 20/, after: 'ConfigError' }],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary: 'Retries and dead letters get the original record.',
    wrongBecause: 'They got what the failed attempt had made of it.',
    claims: [{ probe: 'consumers', key: 'retry', before: 'changed', after: '{"n":0}' }],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary: 'After a `seek` back in a loop that was then left, `close` commits the current position.',
    wrongBecause: 'It replaced an explicit commit with an outdated offset, so the next consumer skipped records.',
    claims: [
      { probe: 'consumers', key: 'close after a seek', before: 'committed 8', after: 'committed 6' },
      {
        probe: 'consumers',
        key: /\[true,.*"(?:records|batches)",\d,"seek".*"poll".*/,
        accepts: (before, after) => {
          const [old = [], now = []] = [before, after].map((text) => text.split('; committed '));
          return old[0] === now[0] && Number(now[1]) < Number(old[1]);
        },
        isRare: true,
        seed: 214_951_157,
      },
    ],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary:
      '`naru apply` refuses a topic in which some partitions have too few replicas, and `naru export` has the highest number.',
    wrongBecause: 'The command reported no difference, although a partition lacked a replica that the file required.',
    claims: [
      { probe: 'apply', key: 'status with too few replicas', before: '0', after: '1' },
      { probe: 'apply', key: 'exported factor', before: '1', after: '2' },
    ],
  },
  {
    since: '0.8.0',
    kind: 'corrected result',
    summary: 'Brokers describe a numeric setting such as `6.048e+08` by its value.',
    wrongBecause: 'The description declared the type long for a text that cannot be parsed as one.',
    claims: [{ probe: 'apply', key: 'described number', before: '6.048e+08', after: '604800000' }],
  },
  {
    since: '0.9.0',
    kind: 'corrected result',
    summary: '`batches()` and `poll` commit the start position of a new group.',
    wrongBecause: 'Records that were written before the restart were never delivered.',
    claims: [{ probe: 'consumers', key: /start: .*/, before: 'committed 0', after: 'committed 20' }],
  },
  {
    since: '0.9.0',
    kind: 'corrected result',
    summary: 'An iterator that receives `throw` returns to the last automatic commit.',
    wrongBecause: 'A failed Node stream committed the records in its buffer.',
    claims: [{ probe: 'consumers', key: 'failed stream', before: /committed [1-9]\d*/, after: 'committed 0' }],
  },
  {
    since: '0.9.0',
    kind: 'corrected result',
    summary: 'From the call of `client.close`, no consumer starts a record or writes a dead letter.',
    wrongBecause: 'While a worker closed, healthy records became dead letters and were committed.',
    claims: [
      { probe: 'consumers', key: 'shutdown with a worker', before: 'committed dead letters', after: 'committed 0' },
    ],
  },
  {
    since: '0.9.0',
    kind: 'corrected result',
    summary: 'What the callback of `send` or `commitAsync` throws after an error is an uncaught exception.',
    wrongBecause: 'A relay that ended in 0.7.0 continued without its records, committed them, and exited with 0.',
    claims: [{ probe: 'producers', key: /callback: (?:throws|rejects) .*/, before: 'continues', after: 'ends' }],
  },
  {
    since: '0.9.0',
    kind: 'corrected result',
    summary: 'A write that `producer.stream()` rejects is not sent.',
    wrongBecause: 'Writes were reported as rejected, and stored.',
    claims: [
      {
        probe: 'producers',
        key: /stream: .*/,
        rewrite: (before) => before.replace(/^(\d+) resolved, \d+ stored$/, '$1 resolved, $1 stored'),
      },
    ],
  },
];
