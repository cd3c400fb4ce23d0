import type { TaskContext } from '../api/connector.ts';
import { DataError } from '../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../api/plugin.ts';
import type { SinkRecord } from '../api/record.ts';
import { placeholderTest } from '../data/placeholder.ts';
import { type Fields, isFields } from '../data/values.ts';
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

function pathOf(value: unknown, isPlaceholder: (value: unknown) => boolean): string | undefined {
  if (!isFields(value)) return undefined;
  for (const name in value) {
    if (isPlaceholder(value[name])) return name;
    const inner = pathOf(value[name], isPlaceholder);
    if (inner !== undefined) return `${name}.${inner}`;
  }
  return undefined;
}

/** Protects a sink that does not know placeholders, which it shows by lacking `unavailable.value.placeholder`. */
export function refusePlaceholder({ headers, value }: SinkRecord): void {
  const mark = headers.find(({ key }) => key === unavailableHeader);
  if (mark === undefined || value === null) return;
  // A transform may have removed the field.
  const field = isFields(value) ? pathOf(value, placeholderTest(String(mark.value))) : 'the record';
  if (field === undefined) return;
  throw new DataError(
    `${field} has a placeholder for an unchanged large value that change capture could not read: ${fullIdentity}, ` +
      `and skip the record with errors.tolerance=all, or deliver it by removing ${unavailableHeader} with DropHeaders`,
  );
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
    const kept = Object.entries(value).filter(([, one]) => !this.isPlaceholder(one));
    return Object.fromEntries(kept.map(([name, one]) => [name, isFields(one) ? this.without(one) : one]));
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
