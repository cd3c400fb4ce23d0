/** The observations of the probes in this folder that belong to entries of `../differences.ts`. */
import { absent, type Claim } from '../compare.ts';
import { refused } from './attempt.ts';

const inTables = (key: RegExp, before: RegExp | string, after: RegExp | string): Claim[] =>
  ['empty-tables', 'continued-tables'].map((probe) => ({ probe, key, before, after }));
const inEmptyTables = (key: RegExp, before: RegExp, after: RegExp | string): Claim => ({
  probe: 'empty-tables',
  key,
  before,
  after,
});
const replacing = (probe: string, key: RegExp, from: RegExp, to: string): Claim => ({
  probe,
  key,
  rewrite: (text) => text.replace(from, to),
});

const rare = (claim: Claim): Claim => ({ ...claim, isRare: true });
const withSeed = (seed: number, claims: readonly Claim[]): Claim[] => claims.map((claim) => ({ ...rare(claim), seed }));

/** PostgreSQL's verdicts on a stored value. */
const [exact, rounded, changed] = [/.*"/, /.* \(rounded time\)/, /.* \(changed\)/];
const anyInput = /.*/s;
const bytesAndValue = /\[ .* \]/s;
const hex = /[\da-f]+/;

const textOf = (cell: string): string | undefined => /"(.*)"/.exec(cell)?.[1];
const digitsOf = (cell: string): string | undefined => textOf(cell)?.replace(/(\.\d*[1-9])0+$|\.0+$/, '$1');
const isSameDouble = (before: string, after: string): boolean => Number(textOf(before)) === Number(textOf(after));

export const checkedValues: readonly Claim[] = [
  // SQLite printed a last digit that the source does not have.
  rare({
    probe: 'continued-tables',
    key: /float8 .* into SQLite text/,
    accepts: (before, after) => /(?:\d\.?){17}/.test(before) && isSameDouble(before, after),
  }),
  ...withSeed(188_827_849, [
    // SQLite abbreviated the value.
    ...inTables(/float[48] "-?Infinity" .* into SQLite text/, /TEXT "-?Inf"/, /TEXT "-?Infinity"/),
    // The column now keeps the fraction. Change capture has already converted the time to UTC.
    ...inTables(/timetz.* into evolving PostgreSQL time\(0\)/, /time\(0\) .* \(changed\)/, /time .*\.\d+" \(changed\)/),
  ]),
  // MariaDB read the number of days as a date with the day 0, which PostgreSQL cannot judge.
  ...withSeed(117_192_531, inTables(/date .* as PROTOBUF .* into MariaDB date.*/, /.*-00[ "].*/, exact)),
  ...withSeed(214_951_157, [
    // The same misreading, for a day that MariaDB cannot store.
    ...inTables(/date .* as PROTOBUF .* into MariaDB date.*/, /.*-00[ "].*/, refused),
    // Bytes that are not UTF-8 became characters of the column's character set.
    ...inTables(/bytea .* into MariaDB text/, /text ".*[\x80-\xff].*/s, refused),
  ]),
  ...inTables(anyInput, changed, /refused|.*"(?: \(rounded time\))?/),
  ...inTables(/.* into evolving .*/, rounded, exact),
  // Change capture has already turned days into hours, or moved the lower bound of an array.
  ...inTables(/interval.* into (?:evolving )?PostgreSQL interval.*/, changed, changed),
  // These were raw bytes in a text column.
  ...inTables(/(?:bit|varbit)[^[]* into (?:PostgreSQL|MariaDB) text/, /text ".*/s, /text "[01]+".*/),
  ...['empty-tables', 'continued-tables'].map(
    (probe): Claim => ({
      probe,
      key: /timestamptz "\S+\.\d{9}Z" as foreign row into (?:SQLite .*|\w+ text)/,
      rewrite: (text, key) => text.replace(/\.\d{6}"(?: \(rounded time\))?/, `${/\.\d{9}/.exec(key)![0]}"`),
    }),
  ),
];

export const storableValues: readonly Claim[] = [
  ...inTables(anyInput, refused, /.*"(?: \(rounded time\))?/),
  // An integer column is widened no further than its value needs.
  {
    probe: 'empty-tables',
    key: /.* into evolving \w+ (?:int[48]?|bigint)/,
    accepts: (before, after) => /^(?:numeric|decimal\(65,30\)) /.test(before) && digitsOf(before) === digitsOf(after),
  },
  // Change capture reports these losses.
  ...inTables(/(?:interval|varbit|timetz|.* "\[0:0\]=).*/, refused, changed),
  { probe: 'capture', key: /(?:date|timestamp).*(?:infinity|\d{6}-).*/, before: refused, after: bytesAndValue },
];

export const roundedTimes: readonly Claim[] = [
  // Change capture has converted these to UTC.
  ...inTables(/timetz.*:\d\d\.\d.* time(?:\(0\))?/, refused, changed).map(rare),
  ...inTables(/(?:time|interval).*:\d\d\.\d.*/, refused, /(?:time|datetime|interval).*(?:"|\(rounded time\))/),
];

export const keptTimestampColumns: readonly Claim[] = [
  {
    probe: 'empty-tables',
    key: /timestamptz.* event into evolving PostgreSQL timestamp(?:\(0\))?/,
    accepts: (before, after) => before.replace(' with ', ' without ').replace('+00', '') === after.replace('(0)', ''),
  },
];

export const identityColumns: readonly Claim[] = [
  replacing('statements', /statements of .*/, /\) VALUES /g, ') OVERRIDING SYSTEM VALUE VALUES '),
  rare(replacing('statements', /statements of .*/, /; UPDATE "\w+" SET "id" = \$1 WHERE "id" = \$2/g, '')),
];

export const varyingBits: readonly Claim[] = [
  rare(replacing('capture', /varbit\(\d\d\).*/, /"length":"\d+"/, '$&,"varying":"true"')),
];

const endOfDayIn = (probe: string): Claim => ({
  probe,
  key: /timetz.*24:00:00.*/,
  accepts: (before, after) => before === after.replaceAll('24:00:00Z', '00:00:00Z'),
});

export const capturedExtremes: readonly Claim[] = [
  {
    probe: 'capture',
    key: /(?:date|timestamp|interval).*/,
    before: /.*(?:Invalid Date|275760-09-13|\d{19}n).*/,
    after: refused,
  },
  endOfDayIn('capture'),
  // A number cannot hold every integer beyond 2^53.
  ...withSeed(214_951_157, [replacing('capture', /timestamp\([0-3]\) "\d{6}-.*/, /^\[ 9\d{15}(?=,)/, '$&n')]),
  ...withSeed(188_827_849, ['empty-tables', 'continued-tables'].map(endOfDayIn)),
];

/** An empty column cannot show which release has created it. */
export const logicalColumns: readonly Claim[] = [
  inEmptyTables(
    /(?:date|time).* as PROTOBUF .*/,
    /\S+ "[[{]?(?:null,)?(?:-?\d+[,\]}"]|.*\dT).*/i,
    /.*(?:\d[-:]\d|infinity).*/,
  ),
  rare(inEmptyTables(/.*(?:BC|infinity|\d{5}-).* as PROTOBUF \w+ into MariaDB created/, exact, refused)),
  inEmptyTables(/interval.*/, /\S+ "[[{]?(?:null,)?-?\d+[,\]}"].*/i, /.*\d:\d\d.*/),
  inEmptyTables(/numeric.* as PROTOBUF .*/, /.*scale.*/, /[^s]*\d[^s]*"|refused/),
  // Change capture has already moved the lower bound of the array.
  ...withSeed(117_192_531, [inEmptyTables(/numeric.* "\[0:0\]=.* as PROTOBUF .*/, /.*scale.*/, changed)]),
  inEmptyTables(/(?:bit|varbit).*/, /.*(?:\\x|=).*/, /.*(?:[01]|"").*/),
  inEmptyTables(/jsonb?\[\] .*/, /(?:jsonb|\w*text) "\[.*/i, /(?:json\[\]|\w*text) ".*/i),
  inEmptyTables(/bytea .* into SQLite text/, /TEXT "\\\\x\w*"/, /TEXT .*|refused/s),
  {
    probe: 'empty-tables',
    key: /(?:float|numeric).* into SQLite text/,
    accepts: isSameDouble,
  },
  {
    probe: 'empty-tables',
    key: /(?:(?:json|timetz|interval|bit|varbit).*|(?:uuid|date|time|numeric).* as PROTOBUF .*) created/,
    // Only the type of the column differs, and how that type prints the value.
    accepts(before, after) {
      const plain = (cell: string) =>
        textOf(cell)
          ?.replaceAll('+00', 'Z')
          .replace(/^\[\]$/, '{}');
      return plain(before) !== undefined && plain(before) === plain(after);
    },
  },
];

/** If 0.6.0 got past a row by leaving its catch-all publication, it repeated the first events of that transaction. */
export const repeatedOrders: readonly Claim[] = withSeed(117_192_531, [
  {
    probe: 'unselected',
    key: /orders beside unprintable rows in \w+/,
    accepts: (before, after) =>
      after === 'each once' && [...new Set(before.split(','))].every((id, i) => id === `${i}`),
  },
]);

const logicalName = (key: string): string | undefined => /io\.debezium\S+/.exec(key)?.[0];

export const protobufSchemas: readonly Claim[] = [
  replacing('pipelines', /rows for .* of ProtobufConverter.*/, /"never": ""/g, '"never": null'),
  replacing(
    'converters',
    /registered schema of PROTOBUF\(\) (?:optional|null) .*/,
    /Row \{ (?=[a-z]\w+ )/,
    '$&optional ',
  ),
  replacing('converters', /bytes and value of PROTOBUF\(\) null .*/, /v: (?:0|false|''|<Buffer >)/, 'v: null'),
  {
    probe: 'converters',
    key: /bytes and value of PROTOBUF\(\) optional \S+ \{ v: (?:0|false|'') \}/,
    accepts: (before, after) => before === after.replace(/\\[bnrt](?:\\x00)+'/, "'"),
  },
  {
    probe: 'converters',
    key: /registered schema of PROTOBUF\S+ \w+ io\.debezium.*/,
    rewrite(text, key) {
      const length = key.includes('Bits') ? ', { key: "length", value: "16" }' : '';
      const params = `{ key: "connect.name", value: "${logicalName(key)}" }${length}`;
      return text
        .replace('message Row', 'import "confluent/meta.proto"; $&')
        .replace(
          key.includes(' map ') ? 'value = 2' : 'v = 1',
          `$& [(confluent.field_meta) = { params: [${params}] }]`,
        );
    },
  },
  {
    probe: 'converters',
    key: /read schema of PROTOBUF\S+ \w+ io\.debezium.*/,
    accepts: (before, after, key) =>
      before.replace(',"name":"VariableScaleDecimal"', '') ===
      after
        .replace(`,"name":"${logicalName(key)}","version":1`, '')
        .replace(/,"parameters":\{"length":"16"\}|"length":"16",/, '')
        .replace(/(,"parameters":\{[^}]*\})(,"optional":true)/, '$2$1'),
  },
];

export const exactJsonNumbers: readonly Claim[] = [
  {
    probe: 'converters',
    key: /bytes and value of \S+ untyped \d\.\d{17,}/,
    rewrite(text, key) {
      const digits = key.replace(/.* /, '');
      const decimal = `Decimal { unscaled: ${BigInt(digits.replace('.', ''))}n, scale: ${digits.length - 2} }`;
      return text.replaceAll(String(Number(digits)), digits).replace(`v: ${digits}`, `v: ${decimal}`);
    },
  },
];

export const refusedValues: readonly Claim[] = [
  ...[
    /.* field 'float' with \{ v: 1e\+300 \}/,
    /.* AVRO field .*'string'.* with \{ v: '\\ud800' \}/,
    /.* field .*'(?:map|record|N').* with \{ v: (?:<Buffer|Uint8Array|1970-|Map|Set).*/,
  ].map((key) => ({ probe: 'serdes', key, before: bytesAndValue, after: refused })),
  { probe: 'converters', key: /bytes and value of AVRO\S+ untyped \d\.\d{19}/, before: bytesAndValue, after: refused },
];

export const acceptedValues: readonly Claim[] = [
  ...[
    /bytes and value of AVRO [[{"].*/s,
    /.* AVRO field 'bytes' with \{ v: Uint8Array.*/,
    /.* JSON field \{ multipleOf: 0.01 \} with \{ v: (?:1e\+300|\d+\.\d\d) \}/,
  ].map((key) => ({ probe: 'serdes', key, before: refused, after: bytesAndValue })),
  { probe: 'serdes', key: /bytes after reading of AVRO .*/s, before: absent, after: hex },
];

const withoutBranches = (text: string): string => text.replace(/\{ (?:int|long|float|double):/g, '{');
const asFloats = (text: string): string =>
  text.replace(/(?<= )-?\d[\d.e+-]*n?/g, (one) => String(Math.fround(Number.parseFloat(one))));

export const avroResolution: readonly Claim[] = [
  // A value keeps the branch of its own type, instead of moving to the first to which it can be promoted.
  rare({
    probe: 'serdes',
    key: /bytes and value of AVRO .*schema: .*/s,
    accepts: (before, after) => withoutBranches(before) === withoutBranches(after),
  }),
  // A large negative long lost its sign when it was promoted.
  ...withSeed(795_474_032, [
    {
      probe: 'serdes',
      key: /bytes and value of AVRO "long" \{ schema: '"(?:float|double)"' \} with -\d{16,}n?/,
      rewrite: (text) => text.replace(/(?<=, )\d/, '-$&'),
    },
  ]),
  {
    probe: 'serdes',
    key: /bytes and value of AVRO .*schema: .*"float".*/s,
    accepts: (before, after) => asFloats(before) === asFloats(after),
  },
  {
    probe: 'serdes',
    // A field was renamed, and a new field has its former name.
    key: /bytes and value of AVRO .*schema: .*"type":\["string","null"\],"default":null.*/s,
    rewrite: (text, key) =>
      [...key.matchAll(/"name":"(\w+)","type":\["string","null"\],"default":null/g)].reduce(
        (all, [, name]) => all.replace(new RegExp(` ${name}: '[^']*'`, 'g'), ` ${name}: null`),
        text,
      ),
  },
];

export const inheritedMembers: readonly Claim[] = [
  replacing('serdes', /bytes and value of PROTOBUF field named .*/, /0800', \{ \w+: 0 \}/, "', {}"),
];

export const wellKnownNames: readonly Claim[] = [
  replacing('serdes', /bytes and value of PROTOBUF .*/s, / (null|number|string|bool|struct|list)Value:/g, ' $1_value:'),
];

/** The comparison with 0.3.0 checks these bytes. */
export const wellKnownEdits: readonly Claim[] = [
  {
    probe: 'serdes',
    key: /bytes after .* of PROTOBUF .*Value: .*/s,
    before: /refused|failed with TypeError/,
    after: hex,
  },
];
