import { absent, type Difference } from './compare.ts';
import * as connect from './connect/claims.ts';

/** The differences between 0.3.0 and 0.4.0. */
export const earlierDifferences: readonly Difference[] = [
  {
    since: '0.4.0',
    kind: 'closed security hole',
    summary: 'The console decodes a message only with a schema that its user may see.',
  },
  {
    since: '0.4.0',
    kind: 'closed security hole',
    summary: 'In a secured cluster, `/v1/timeline` and the metrics of topics, groups and connectors need credentials.',
  },
  {
    since: '0.4.0',
    kind: 'closed security hole',
    summary: 'In a secured cluster, `monitoring.yml` binds Prometheus to 127.0.0.1.',
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'The SQL sink converts a value, widens its column or refuses its record if the database would change it.',
    claims: connect.checkedValues,
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'A fault of the target or of the registry fails the task, even with `errors.tolerance=all`.',
  },
  { since: '0.4.0', kind: 'corrected result', summary: 'A task whose restarts repeat its output becomes `FAILED`.' },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'The search and Redis sinks do not store the placeholder of an unchanged large value.',
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary:
      'Captured times are dates in Parquet and Avro files, in directory names, in new search indexes and in `TimestampConverter`.',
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
    summary: 'Change capture does not publish updates that PostgreSQL would then refuse.',
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: 'A mirror raises the default limits of a copy to those of its source.',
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
    summary: 'In draft 7 of JSON Schema, keywords beside `$ref` are ignored.',
  },
  {
    since: '0.4.0',
    kind: 'corrected result',
    summary: "A schema with metadata or rules has Confluent's GUID in addition to its former one.",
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
    claims: [{ probe: 'commands', key: /status of share-groups .*/, before: '1', after: '0' }],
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
    summary: 'The SQL sink can write identity columns, so its inserts in PostgreSQL have `OVERRIDING SYSTEM VALUE`.',
    claims: connect.identityColumns,
  },
];
