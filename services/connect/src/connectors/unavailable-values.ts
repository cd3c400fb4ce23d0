import type { TaskContext } from '../api/connector.ts';
import { DataError } from '../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../api/plugin.ts';
import type { Header, SinkRecord } from '../api/record.ts';
import { placeholderTest } from '../data/placeholder.ts';
import type { Schema } from '../data/schema.ts';
import { bufferOf, type Fields, isFields, setField } from '../data/values.ts';
import { defaultPlaceholder } from './postgres/settings.ts';

export const unavailableSettings = {
  'unavailable.value.placeholder': {
    type: 'string',
    default: defaultPlaceholder,
    doc: 'The text by which change capture marks an unchanged large value. If it is empty, all values are written.',
  },
} as const satisfies PluginSettings;

type Context = TaskContext<PluginConfig<typeof unavailableSettings>>;

const fullIdentity = 'give the source table REPLICA IDENTITY FULL';

/** Change capture gives this header to a record that has a placeholder. Its value is the text of the placeholder. */
export const unavailableHeader = '__naru.unavailable';
/** Takes the place of that header if the value is unavailable because of a delete, whose record follows. */
export const deletedHeader = '__naru.deleted';
const marks = [unavailableHeader, deletedHeader];

function pathOf(value: unknown, isPlaceholder: (value: unknown) => boolean): string | undefined {
  if (!isFields(value)) return undefined;
  for (const name in value) {
    const one = value[name];
    if (typeof one === 'number' || one === null) continue;
    if (isPlaceholder(one)) return name;
    const inner = typeof one === 'object' && !Array.isArray(one) ? pathOf(one, isPlaceholder) : undefined;
    if (inner !== undefined) return `${name}.${inner}`;
  }
  return undefined;
}

/** Returns a value without the fields that have the placeholder, and a schema in which they are optional. */
function without(value: Fields, schema: Schema | undefined, isPlaceholder: (value: unknown) => boolean) {
  const kept: Fields = {};
  const schemas = new Map(schema?.fields?.map((field) => [field.name, field.schema]));
  for (const [name, one] of Object.entries(value)) {
    const own = schemas.get(name);
    if (isPlaceholder(one)) {
      if (own) schemas.set(name, own.optional ? own : { ...own, optional: true, default: undefined });
    } else if (isFields(one)) {
      const inner = without(one, own, isPlaceholder);
      setField(kept, name, inner.value);
      if (inner.valueSchema) schemas.set(name, inner.valueSchema);
    } else setField(kept, name, one);
  }
  const fields = schema?.fields?.map((field) => ({ ...field, schema: schemas.get(field.name) as Schema }));
  const valueSchema: Schema | undefined = schema && fields ? { ...schema, fields } : schema;
  return { value: kept, valueSchema };
}

/** Leaves the placeholders out of a record whose delete follows, for a sink that cannot keep the old values. */
function withoutDeleted(record: SinkRecord): SinkRecord {
  const mark = record.headers.find(({ key }) => key === deletedHeader);
  if (mark === undefined || !isFields(record.value)) return record;
  return { ...record, ...without(record.value, record.valueSchema, placeholderTest(String(mark.value))) };
}

const [openingBrace, whole] = [0x7b, 'the record'];

/**
 * Returns the protection of a sink that does not know placeholders. It throws a `DataError` for a record that has one,
 * from any producer. Only a header shows one in a binary format that the converter has not decoded.
 */
export function placeholderGuard(text: string): (record: SinkRecord) => SinkRecord {
  const isPlaceholder = placeholderTest(text);
  const quoted = JSON.stringify(text);
  // A search stops at each occurrence of its first byte, so one without quotes is several times as fast in JSON.
  const needles = [Buffer.from(quoted.slice(1, -1)), Buffer.from(quoted)];
  const isInBytes = (bytes: Uint8Array): boolean => needles.every((needle) => bufferOf(bytes).includes(needle));
  const find = (value: unknown, mark: Header | undefined): string | false | undefined => {
    if (value instanceof Uint8Array)
      return (mark !== undefined || (value[0] === openingBrace && isInBytes(value))) && whole;
    // A transform may have removed the field of a marked record.
    if (isFields(value)) return pathOf(value, mark ? placeholderTest(String(mark.value)) : isPlaceholder);
    const isInText = typeof value === 'string' && (value === text || (value[0] === '{' && value.includes(quoted)));
    return value !== null && (mark !== undefined || isInText) && whole;
  };
  return (record) => {
    const { headers, value } = record;
    const mark = headers.length === 0 ? undefined : headers.find(({ key }) => marks.includes(key));
    if (mark?.key === deletedHeader) return withoutDeleted(record);
    const field = find(value, mark);
    if (!field) return record;
    throw new DataError(
      `${field} has a placeholder for an unchanged large value that change capture has not read: ${fullIdentity}, and ` +
        'skip the record with errors.tolerance=all, or deliver it by leaving unavailable.value.placeholder empty',
    );
  };
}

/** Keeps the placeholders of change events from overwriting the values that they stand for. */
export class UnavailableValues {
  readonly isPlaceholder: (value: unknown) => boolean;
  readonly #context: Context;
  #missing = 0;

  constructor(context: Context) {
    this.#context = context;
    this.isPlaceholder = placeholderTest(context.config['unavailable.value.placeholder']);
  }

  /** Returns the path of the first field that has the placeholder. */
  find(value: unknown): string | undefined {
    return pathOf(value, this.isPlaceholder);
  }

  without(value: Fields): Fields {
    return without(value, undefined, this.isPlaceholder).value;
  }

  withoutDeleted(record: SinkRecord): SinkRecord {
    return this.#context.config['unavailable.value.placeholder'] === '' ? record : withoutDeleted(record);
  }

  /** Throws a `DataError` if a value that replaces its predecessor as a whole has the placeholder. */
  refuse(value: unknown, fix: string): void {
    const field = this.isPlaceholder(value) ? 'the record' : this.find(value);
    if (field === undefined) return;
    throw new DataError(`the placeholder in ${field} would overwrite an unchanged value: ${fix}, or ${fullIdentity}`);
  }

  /** This is not an error, because it also happens when an update is repeated after the deletion of its row. */
  warnOfMissing({ origin: { topic, partition, offset } }: SinkRecord): void {
    this.#context.gauge('incomplete_records', ++this.#missing);
    const message = `an unchanged large value is neither in the record nor in the target, and is left out: ${fullIdentity}`;
    this.#context.warnings?.reportGap({
      id: 'incomplete',
      message,
      place: `offset ${offset} of ${topic}-${partition}`,
    });
  }
}
