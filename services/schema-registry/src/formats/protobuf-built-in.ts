import protobuf from 'protobufjs';
import descriptor from 'protobufjs/google/protobuf/descriptor.json' with { type: 'json' };
import type { Dependencies } from '../schema.ts';

const numbered = (items: string, first: number): string =>
  items.split(/,\s+/).reduce((text, item, index) => `${text} ${item} = ${first + index};`, '');
const message = (name: string, fields: string): string => `message ${name} {${numbered(fields, 1)}}`;
const enumOf = (name: string, values: string): string => `enum ${name} {${numbered(values, 0)}}`;
const metaOption = (kind: string, name: string): string =>
  `extend google.protobuf.${kind}Options { Meta ${name}_meta = 1088; }`;
const date = 'int32 year, int32 month, int32 day';
const time = 'int32 hours, int32 minutes, int32 seconds, int32 nanos';
const options = 'repeated Option options';
const source = 'SourceContext source_context';
const syntax = 'Syntax syntax, string edition';
const request = 'string request_type_url, bool request_streaming';
const kinds = `UNKNOWN, DOUBLE, FLOAT, INT64, UINT64, INT32, FIXED64, FIXED32, BOOL, STRING, GROUP, MESSAGE, BYTES,
  UINT32, ENUM, SFIXED32, SFIXED64, SINT32, SINT64`;

const bodies = {
  'confluent/meta': `import "google/protobuf/descriptor.proto";
    ${message('Meta', 'string doc, map<string,string> params, repeated string tags, repeated Rule rules')}
    ${message('Rule', 'string name, string doc, string expr, string sql')}
    ${metaOption('File', 'file')} ${metaOption('Message', 'message')} ${metaOption('Field', 'field')}
    ${metaOption('Enum', 'enum')} ${metaOption('EnumValue', 'enum_value')}`,
  'confluent/type/decimal': message('Decimal', 'bytes value, uint32 precision, int32 scale'),
  'confluent/type/variant': message('Variant', 'bytes metadata, bytes value'),
  'google/protobuf/api': `import "google/protobuf/source_context.proto"; import "google/protobuf/type.proto";
    message Api {
      ${numbered(`string name, repeated Method methods, ${options}, string version, ${source}`, 1)}
      ${numbered(`repeated Mixin mixins, ${syntax}`, 6)}
    }
    ${message('Method', `string name, ${request}, ${request.replaceAll('request', 'response')}, ${options}, ${syntax}`)}
    ${message('Mixin', 'string name, string root')}`,
  'google/protobuf/source_context': message('SourceContext', 'string file_name'),
  'google/protobuf/type': `import "google/protobuf/any.proto"; import "google/protobuf/source_context.proto";
    ${message('Type', `string name, repeated Field fields, repeated string oneofs, ${options}, ${source}, ${syntax}`)}
    message Field {
      ${numbered('Kind kind, Cardinality cardinality, int32 number, string name', 1)} string type_url = 6;
      ${numbered(`int32 oneof_index, bool packed, ${options}, string json_name, string default_value`, 7)}
      ${enumOf('Kind', kinds.replace(/\w+/g, 'TYPE_$&'))}
      ${enumOf('Cardinality', 'UNKNOWN, OPTIONAL, REQUIRED, REPEATED'.replace(/\w+/g, 'CARDINALITY_$&'))}
    }
    ${message('Enum', `string name, repeated EnumValue enumvalue, ${options}, ${source}, ${syntax}`)}
    ${message('EnumValue', `string name, int32 number, ${options}`)}
    ${message('Option', 'string name, Any value')}
    ${enumOf('Syntax', 'SYNTAX_PROTO2, SYNTAX_PROTO3, SYNTAX_EDITIONS')}`,
  'google/type/calendar_period': enumOf(
    'CalendarPeriod',
    'CALENDAR_PERIOD_UNSPECIFIED, DAY, WEEK, FORTNIGHT, MONTH, QUARTER, HALF, YEAR',
  ),
  'google/type/color': `import "google/protobuf/wrappers.proto";
    ${message('Color', 'float red, float green, float blue, google.protobuf.FloatValue alpha')}`,
  'google/type/date': message('Date', date),
  'google/type/datetime': `import "google/protobuf/duration.proto";
    message DateTime {
      ${numbered(`${date}, ${time}`, 1)}
      oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }
    }
    ${message('TimeZone', 'string id, string version')}`,
  'google/type/dayofweek': enumOf(
    'DayOfWeek',
    'DAY_OF_WEEK_UNSPECIFIED, MONDAY, TUESDAY, WEDNESDAY, THURSDAY, FRIDAY, SATURDAY, SUNDAY',
  ),
  'google/type/decimal': message('Decimal', 'string value'),
  'google/type/expr': message('Expr', 'string expression, string title, string description, string location'),
  'google/type/fraction': message('Fraction', 'int64 numerator, int64 denominator'),
  'google/type/interval': `import "google/protobuf/timestamp.proto";
    ${message('Interval', 'google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time')}`,
  'google/type/latlng': message('LatLng', 'double latitude, double longitude'),
  'google/type/money': message('Money', 'string currency_code, int64 units, int32 nanos'),
  'google/type/month': enumOf(
    'Month',
    `MONTH_UNSPECIFIED, JANUARY, FEBRUARY, MARCH, APRIL, MAY, JUNE, JULY, AUGUST, SEPTEMBER, OCTOBER, NOVEMBER,
    DECEMBER`,
  ),
  'google/type/phone_number': `message PhoneNumber {
    ${message('ShortCode', 'string region_code, string number')}
    oneof kind { string e164_number = 1; ShortCode short_code = 2; }
    string extension = 3;
  }`,
  'google/type/postal_address': message(
    'PostalAddress',
    `int32 revision, string region_code, string language_code, string postal_code, string sorting_code,
    string administrative_area, string locality, string sublocality, repeated string address_lines,
    repeated string recipients, string organization`,
  ),
  'google/type/quaternion': message('Quaternion', 'double x, double y, double z, double w'),
  'google/type/timeofday': message('TimeOfDay', time),
};

/** The files that Confluent's clients import without a reference, apart from those that protobufjs defines. */
export const builtInFiles: Dependencies = new Map(
  Object.entries(bodies).map(([path, body]) => [
    `${path}.proto`,
    `syntax = "proto3"; package ${path.split('/').slice(0, -1).join('.')}; ${body}`,
  ]),
);

/** Returns the definitions in a file of google/protobuf. */
export function wellKnownTypes(name: string): Readonly<Record<string, protobuf.AnyNestedObject>> | undefined {
  type File = { nested: { google: { nested: { protobuf: protobuf.INamespace } } } };
  if (!name.startsWith('google/protobuf/')) return undefined;
  const file = name === 'google/protobuf/descriptor.proto' ? descriptor : protobuf.common.get(name);
  return (file as File | null)?.nested.google.nested.protobuf.nested;
}
