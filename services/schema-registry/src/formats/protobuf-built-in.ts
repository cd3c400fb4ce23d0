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

const bodies = {
  'confluent/meta': `import "google/protobuf/descriptor.proto";
    ${message('Meta', 'string doc, map<string,string> params, repeated string tags')}
    ${metaOption('File', 'file')} ${metaOption('Message', 'message')} ${metaOption('Field', 'field')}
    ${metaOption('Enum', 'enum')} ${metaOption('EnumValue', 'enum_value')}`,
  'confluent/type/decimal': message('Decimal', 'bytes value, uint32 precision, int32 scale'),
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
  'google/type/latlng': message('LatLng', 'double latitude, double longitude'),
  'google/type/money': message('Money', 'string currency_code, int64 units, int32 nanos'),
  'google/type/month': enumOf(
    'Month',
    `MONTH_UNSPECIFIED, JANUARY, FEBRUARY, MARCH, APRIL, MAY, JUNE, JULY, AUGUST, SEPTEMBER, OCTOBER, NOVEMBER,
    DECEMBER`,
  ),
  'google/type/postal_address': message(
    'PostalAddress',
    `int32 revision, string region_code, string language_code, string postal_code, string sorting_code,
    string administrative_area, string locality, string sublocality, repeated string address_lines,
    repeated string recipients, string organization`,
  ),
  'google/type/quaternion': message('Quaternion', 'double x, double y, double z, double w'),
  'google/type/timeofday': message('TimeOfDay', time),
};

/** The files outside of google/protobuf that Confluent's clients import without a reference. */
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
