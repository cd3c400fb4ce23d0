import type { Schema } from '../../data/schema.ts';
import { type LogicalId, logical, logicalIds, schemaOf } from '../../data/types.ts';

/** Avro's own logical type for each of Connect's. The annotation `connect.name` identifies all of them. */
export const avroLogicalTypes: Readonly<Record<LogicalId, string | undefined>> = {
  ...{ decimal: 'decimal', date: 'date', time: 'time-millis', timestamp: 'timestamp-millis' },
  ...{ days: 'date', milliTime: 'time-millis', microTime: 'time-micros', nanoTime: undefined },
  milliTimestamp: 'local-timestamp-millis',
  microTimestamp: 'local-timestamp-micros',
  nanoTimestamp: 'local-timestamp-nanos',
  ...{ microInstant: 'timestamp-micros', nanoInstant: 'timestamp-nanos' },
  ...{ zonedTimestamp: undefined, zonedTime: undefined, microDuration: undefined, nanoDuration: undefined },
  ...{ variableDecimal: undefined, interval: undefined, bits: undefined },
  ...{ json: undefined, uuid: undefined, xml: undefined, enum: undefined },
};

/** Returns the schema for a logical type of Avro. Of several, `name` selects one. */
export function schemaOfAvro(logicalType: unknown, type: Schema['type'], name: string | undefined): Schema | undefined {
  const ids = logicalIds.filter(
    (id) => logicalType && avroLogicalTypes[id] === logicalType && logical[id].type === type,
  );
  const id = ids.find((one) => logical[one].name === name) ?? ids[0];
  return id && schemaOf(id);
}
