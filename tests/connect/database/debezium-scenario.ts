/** The tables, changes and settings with which the events of `PostgresSource` are compared with Debezium's. */

export const debezium = {
  name: 'debezium-3.7.1.Final',
  artifact: 'io.debezium:debezium-connector-postgres:3.7.1.Final',
  kafka: '4.3.0',
} as const;

/** Column types, each with the values of up to three rows. */
const types: Readonly<Record<string, readonly string[]>> = {
  boolean: ['true', 'false'],
  smallint: ['1', '-32768'],
  integer: ['2', '-2147483648'],
  bigint: ['3', '-9223372036854775808', '9007199254740993'],
  oid: ['4', '4294967295'],
  real: ['1.1', '-3.4e38', 'NaN'],
  'double precision': ['0.1', '1e-300', '-Infinity'],
  'numeric(10,2)': ['12.5', '-99999999.99', '0'],
  'numeric(30)': ['123456789012345678901234567890', '-128'],
  numeric: ['1.25', '-12345678901234567890.000000001', '100'],
  money: ['1234.56', '-0.01'],
  text: ['größe "\\\t\n😀', ''],
  'varchar(10)': ['abc'],
  'char(5)': ['ab'],
  bytea: ['\\x00ff10fb', ''],
  date: ['2024-02-29', '1969-12-31', '9999-12-31'],
  time: ['12:34:56.789012', '00:00:00'],
  'time(3)': ['12:34:56.789'],
  timetz: ['12:34:56.5+02', '00:30:00+05:30'],
  timestamp: ['2024-02-29 12:34:56.789012', '1969-12-31 23:59:59.5', '9999-12-31 23:59:59.999999'],
  'timestamp(3)': ['2024-02-29 12:34:56.789', '1900-01-01'],
  timestamptz: ['2024-02-29 12:34:56.78+02', '1960-01-01 00:00:00+00', 'infinity'],
  'timestamptz(3)': ['2024-02-29 12:34:56.7+00', '2024-02-29 12:34:56+00'],
  interval: ['1 year 2 months 3 days 04:05:06.5', '-1 day -00:00:01', '0'],
  uuid: ['a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'],
  json: ['{"a":  [1, null]}'],
  jsonb: ['{"b":1,"a":"x"}', 'null'],
  xml: ['<a>b</a>'],
  inet: ['192.0.2.1/24'],
  macaddr: ['08:00:2b:01:02:03'],
  int4range: ['[1,5)'],
  'bit(1)': ['1', '0'],
  'bit(10)': ['1000000011'],
  mood: ['glad'],
  amount: ['7.125'],
  'integer[]': ['{1,NULL,3}', '{}'],
  'text[]': ['{a,"b,\\"c","NULL",NULL,""}'],
  'numeric(6,1)[]': ['{1.5,-2}'],
  'uuid[]': ['{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}'],
  'date[]': ['{2024-01-01}'],
};

function insertRows(firstId: number): string {
  const literals = (row: number) => Object.values(types).map((all) => (row in all ? `'${all[row]}'` : 'NULL'));
  return `INSERT INTO types VALUES ${[0, 1, 2, 3].map((row) => `(${firstId + row}, ${literals(row)})`)}`;
}

export const tables: readonly string[] = ['types', 'whole', 'notes'];

export const setup: string = `
  CREATE TYPE mood AS ENUM ('sad', 'glad');
  CREATE DOMAIN amount AS numeric(8,3);
  CREATE TABLE types (id int PRIMARY KEY, ${Object.keys(types).map((type) => `"${type}" ${type}`)});
  CREATE TABLE whole (a int, b text, n int NOT NULL, body text, PRIMARY KEY (b, a));
  CREATE TABLE notes (id int PRIMARY KEY, title text NOT NULL, day date NOT NULL, body text, data bytea, tags text[]);
  ALTER TABLE whole REPLICA IDENTITY FULL, ALTER body SET STORAGE EXTERNAL;
  ALTER TABLE notes ALTER body SET STORAGE EXTERNAL, ALTER data SET STORAGE EXTERNAL, ALTER tags SET STORAGE EXTERNAL;
  ${insertRows(1)}`;

/** Each runs in its own transaction after the snapshot. */
export const changes: readonly string[] = [
  insertRows(11),
  'UPDATE types SET "integer" = 5 WHERE id = 1; DELETE FROM types WHERE id = 2',
  "INSERT INTO whole VALUES (1, 'x', 1, repeat('w', 3000)); UPDATE whole SET n = 2; DELETE FROM whole",
  `INSERT INTO notes SELECT 1, 'a', '2024-01-01', t, t::bytea, ARRAY[t] FROM repeat('w', 3000) t`,
  "UPDATE notes SET title = 'b'",
  'UPDATE notes SET id = 2',
  'ALTER TABLE notes ADD extra int; UPDATE notes SET extra = 1',
  'DELETE FROM notes',
  'TRUNCATE notes',
];

/** The numbers of records after the snapshot and after all changes. */
export const counts = { snapshot: 4, all: 24 } as const;

/** Tables whose events pass through Debezium's routers, and the topics that they arrive in. */
export const routed = {
  setup: `CREATE SCHEMA routed; CREATE TABLE routed.shard1 (id int PRIMARY KEY);
    ALTER TABLE routed.shard1 ADD "1st 값" boolean NOT NULL DEFAULT false;
    CREATE TABLE routed.outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload json, type text);
    CREATE TABLE routed.expanded (LIKE routed.outbox INCLUDING ALL)`,
  changes: `INSERT INTO routed.outbox VALUES (1, 'order', 'a', '{}', 'placed');
    UPDATE routed.outbox SET type = 'x'; DELETE FROM routed.outbox;
    INSERT INTO routed.outbox VALUES (2, 'order', 'b', NULL, NULL), (3, 'order', 'c',
      '{"a": 1, "b": 3000000000, "c": 1.5, "d": null, "e": {"f": [true]}, "g": [{"h": "값"}, {"h": ""}]}', 'paid');
    INSERT INTO routed.expanded SELECT * FROM routed.outbox; INSERT INTO routed.shard1 VALUES (1)`,
  topics: ['order', 'shards'],
  count: 6,
  settings: (name: string): Record<string, string> => ({
    'schema.include.list': 'routed',
    'field.name.adjustment.mode': 'avro_unicode',
    transforms: 'outbox,expanded,shards',
    predicates: 'outbox,expanded',
    ...Object.fromEntries(
      ['outbox', 'expanded'].flatMap((table) => [
        [`predicates.${table}.type`, 'org.apache.kafka.connect.transforms.predicates.TopicNameMatches'],
        [`predicates.${table}.pattern`, `.*${table}`],
        [`transforms.${table}.predicate`, table],
        [`transforms.${table}.type`, 'io.debezium.transforms.outbox.EventRouter'],
        // These are Debezium's defaults.
        [`transforms.${table}.table.op.invalid.behavior`, 'warn'],
        [`transforms.${table}.table.json.payload.null.behavior`, 'ignore'],
        [`transforms.${table}.route.topic.replacement`, `${name}.public.\${routedByValue}`],
      ]),
    ),
    'transforms.expanded.table.expand.json.payload': 'true',
    'transforms.expanded.route.tombstone.on.empty.payload': 'true',
    'transforms.expanded.table.fields.additional.placement': 'type:header,type:envelope:kind',
    'transforms.shards.type': 'io.debezium.transforms.ByLogicalTableRouter',
    'transforms.shards.topic.regex': '(.*)routed.shard.',
    'transforms.shards.topic.replacement': '$1public.shards',
  }),
};

export const variants: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  defaults: {},
  texts: {
    'decimal.handling.mode': 'string',
    'binary.handling.mode': 'base64',
    'interval.handling.mode': 'string',
    'time.precision.mode': 'connect',
  },
  doubles: {
    'decimal.handling.mode': 'double',
    'binary.handling.mode': 'hex',
    'time.precision.mode': 'adaptive_time_microseconds',
    'column.exclude.list': 'public.types.(xml|inet)',
    'message.key.columns': 'public.whole:a',
  },
};
