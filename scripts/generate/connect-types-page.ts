import { leaves } from '../../services/connect/src/connectors/bulk/parquet-types.ts';
import { mappingOf } from '../../services/connect/src/connectors/search/mapping.ts';
import * as mysql from '../../services/connect/src/connectors/sql/dialects/mysql-types.ts';
import * as postgresql from '../../services/connect/src/connectors/sql/dialects/postgresql-types.ts';
import * as sqlite from '../../services/connect/src/connectors/sql/dialects/sqlite.ts';
import { encodingOf } from '../../services/connect/src/connectors/sql/sink/cells.ts';
import { avroSchemaText } from '../../services/connect/src/converters/avro/schema.ts';
import { jsonSchemaText } from '../../services/connect/src/converters/json-schema/schema.ts';
import { protobufText } from '../../services/connect/src/converters/protobuf/schema.ts';
import type { Schema } from '../../services/connect/src/data/schema.ts';
import { logicalIds, schemaOf, typeOf } from '../../services/connect/src/data/types.ts';
import { markdownTable } from './markdown-table.ts';
import { page } from './settings-pages.ts';

const primitives = ['int8', 'int16', 'int32', 'int64', 'float', 'double', 'boolean', 'string', 'bytes'] as const;
const schemas: readonly Schema[] = [
  ...primitives.map((type) => ({ type })),
  ...logicalIds.map((id) => schemaOf(id, { scale: '2' })),
];

function table(columns: Readonly<Record<string, (schema: Schema) => string | undefined>>): string {
  const cellsOf = (schema: Schema): string[] => Object.values(columns).map((cell) => cell(schema) ?? '');
  const rows = schemas.map((schema) => [`\`${schema.name ?? schema.type}\``, ...cellsOf(schema)]);
  return markdownTable(['Type', ...Object.keys(columns)], rows);
}

function avro(schema: Schema, isForFiles: boolean): string {
  const json = JSON.parse(avroSchemaText(schema, { isForFiles }));
  return json.logicalType ?? json.type ?? json;
}

function parquet(schema: Schema): string | undefined {
  const { element } = leaves[typeOf(schema).kind as keyof typeof leaves](schema, '');
  const { type, converted_type: converted, logical_type: logical, precision, scale } = element;
  if (logical && 'unit' in logical) return `${logical.type}_${logical.unit}${logical.isAdjustedToUTC ? '' : ', local'}`;
  return converted === 'DECIMAL' ? `DECIMAL(${precision},${scale})` : (converted ?? type);
}

/** Each cell is the answer of the code that maps the type. */
export function connectTypesPage(): string {
  return page(
    'Types in Connect',
    `These tables show what each [type](../connect/converters.md#types) becomes in a topic and in a sink. The \`Decimal\` has
the scale 2. A timestamp has no zone, whereas an instant is the same moment everywhere. Both count from 1970.`,
    'services/connect/src/data/types.ts',
    '## Converters',
    'A converter keeps the name of a logical type in its schema, so a sink receives the type that the source wrote.',
    table({
      Meaning: (schema) => [typeOf(schema).kind, typeOf(schema).unit].filter(Boolean).join(' in '),
      JSON: (schema) => (schema.type === 'bytes' ? 'base64' : JSON.parse(jsonSchemaText(schema, {} as never)).type),
      Avro: (schema) => avro(schema, false),
      Protobuf: (schema) =>
        /(\S+) v =/.exec(protobufText({ type: 'struct', fields: [{ name: 'v', schema }] }, {} as never))?.[1],
    }),
    '## Sinks',
    'The SQL types are those of the columns that the [sink](../connect/sql.md#tables) creates outside of a key.',
    table({
      PostgreSQL: (schema) => postgresql.typeName(encodingOf(schema).type, false),
      'MySQL, MariaDB': (schema) => mysql.typeName(encodingOf(schema).type, false, { isMariaDb: false }).split(' ')[0],
      SQLite: (schema) => sqlite.typeNames[encodingOf(schema).type.kind],
      Parquet: parquet,
      'Avro files': (schema) => avro(schema, true),
      Search: (schema) => mappingOf(schema)?.type,
    }),
  );
}
