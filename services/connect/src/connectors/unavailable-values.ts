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

const fullIdentity = 'give the source table REPLICA IDENTITY FULL or its connector unavailable.value.reread=always';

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
    if (!isFields(value)) return undefined;
    for (const name in value) {
      if (this.isPlaceholder(value[name])) return name;
      const inner = this.find(value[name]);
      if (inner !== undefined) return `${name}.${inner}`;
    }
    return undefined;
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
