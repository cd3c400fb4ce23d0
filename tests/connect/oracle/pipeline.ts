// Draws the connectors of a history. Their settings say what to copy and how often to look, and none adds safety.
import type { Settings } from '../harness/worker-process.ts';
import { type Catalog, type ColumnType, listedType } from './column-types.ts';
import type { Draws } from './draws.ts';

/** Every value that a pipeline must hide has this text. */
export const marker = 'top-secret';
export const paceMs = 500;

/** A transform of the column `t`. */
interface Transform {
  readonly settings: Settings;
  readonly input: ColumnType;
  /** The server computes the expected value by casting the input to this type. */
  readonly output: string;
}

/** Where the connectors of a history run. */
export interface Place {
  readonly captureSettings: Settings;
  readonly sqlSettings: Settings;
  readonly registryUrl: string;
  /** The login of a role that the table's policy applies to. */
  readonly reader: Settings;
}

const list = (text: string): string[] => text.split('|');
const numbers = list('0|1|-128|300|70000|3000000000|9007199254740993');
const casts: readonly (readonly [from: string, values: string[], to: string[]])[] = [
  ['bigint', numbers, list('int8|int16|int32|float32|float64|string')],
  ['float8', [...numbers, ...list('0.5|-1.25|1e300')], list('int32|int64|float32|string')],
  ['text', [...numbers, ...list('007|1.5|1e3|12abc|')], list('int16|int32|int64|float64')],
  ['text', list('true|false|TRUE|yes|no|1|0|t|f|maybe'), ['boolean']],
];
/** PostgreSQL reads these texts without a pattern. */
const moments: readonly (readonly [pattern: string, values: string[]])[] = [
  ...list('S|SSS|SSSSSS').map((digits): [string, string[]] => [
    `yyyy-MM-dd HH:mm:ss.${digits}`,
    list('5|05|123|120000|123456|000').map((fraction) => `2030-01-31 10:00:00.${fraction}`),
  ]),
  [
    "yyyy-MM-dd'T'HH:mm:ss",
    list('2030-01-31T10:00:00|1969-12-31T23:59:59|2030-01-31T10:00:00+09:00|2030-01-31T25:00:00'),
  ],
  ["yyyy-MM-dd'T'HH:mm:ssXXX", list('2030-01-31T10:00:00Z|2030-01-31T10:00:00+09:00|2030-07-01T00:00:00-03:30')],
  ['MM/dd/yyyy', list('12/25/2029|02/29/2028|01/01/1970|25/12/2029|02/30/2030')],
];

export class Pipeline {
  /** The mode of the polling source, or undefined for change capture. */
  readonly mode: string | undefined;
  readonly transform: Transform | undefined;
  readonly #draws: Draws;
  readonly #converter: string;
  /** The settings that hide the column `secret` of a table, or the table `vault`. */
  readonly #hiding: ((table: string) => Settings) | undefined;

  constructor(draws: Draws, catalog: Catalog) {
    this.#draws = draws;
    if (draws.draw('polling', catalog.isMysql ? 1 : 0.3)) {
      this.mode = draws.pick(['incrementing', 'incrementing', 'timestamp+incrementing', 'timestamp']);
      draws.features.add(this.mode);
      if (this.mode === 'incrementing') draws.draw('repeated-ids', 0.15);
      if (!catalog.isMysql) draws.draw('row-security', 0.08);
    }
    this.#converter = draws.pick(['Json', 'Json', 'Avro', 'Protobuf', 'JsonSchema']);
    draws.features.add(this.#converter);
    draws.draw(this.#converter === 'Json' ? 'schemaless' : 'any-schema', this.#converter === 'Json' ? 0.25 : 0.6);
    this.transform = !catalog.isMysql && draws.chance(0.2) ? this.#drawTransform(catalog) : undefined;
    if (!this.mode && !draws.draw('rows', this.transform ? 0.5 : 0.08)) draws.draw('unwrapped', this.transform ? 1 : 0);
    if (!this.mode && !draws.has('rows', 'unwrapped')) draws.draw('whole-schema', 0.5);
    this.#hiding = draws.chance(0.35) ? this.#drawHiding() : undefined;
    if (!this.mode) draws.draw('debezium-sink', 0.04);
    if (!this.transform && !draws.has('whole-schema') && draws.draw('own-copy', catalog.isMysql ? 0.7 : 0.3)) {
      draws.draw('other-types', 0.5);
      draws.draw('shared-copy', 0.2);
    }
  }

  get hasSecret(): boolean {
    return this.#draws.has('exclude-column', 'mask', 'remove');
  }

  get name(): string {
    return `h${this.#draws.seed}`;
  }

  source(place: Place, table: string): Settings {
    const { name, mode } = this;
    const draws = this.#draws;
    const own = mode
      ? {
          ...place.sqlSettings,
          ...(draws.has('row-security') && place.reader),
          'connector.class': 'SqlSource',
          mode,
          'table.whitelist': table,
          'topic.prefix': `${name}.`,
          ...(mode !== 'timestamp' && { 'incrementing.column.name': draws.has('repeated-ids') ? 'batch' : 'id' }),
          ...(mode !== 'incrementing' && { 'timestamp.column.name': 'stamp' }),
          'poll.interval.ms': paceMs / 2,
        }
      : {
          ...place.captureSettings,
          'connector.class': 'PostgresSource',
          'topic.prefix': name,
          // The databases of a server cannot have slots of the same name.
          'slot.name': name,
          ...(draws.has('whole-schema') ? { 'schema.include.list': 'public' } : { 'table.include.list': table }),
          ...(draws.has('rows') && { format: 'row' }),
          ...(draws.has('korean') && { 'schema.name.adjustment.mode': 'avro' }),
          'incremental.snapshot.part.ms': paceMs,
          'heartbeat.interval.ms': paceMs,
        };
    const transforms = {
      ...(draws.has('unwrapped') && { 'transforms.unwrap.type': 'ExtractNewRecordState' }),
      ...this.#hiding?.(table),
      ...this.transform?.settings,
    };
    const names = Object.keys(transforms).flatMap((key) => /^transforms\.(\w+)\.type$/.exec(key)?.[1] ?? []);
    return { ...this.#common(place), ...own, ...transforms, ...(names.length > 0 && { transforms: names.join() }) };
  }

  /** `topic` is undefined if the sink must find the topics. */
  sink(place: Place, copy: string, topic: string | undefined): Settings {
    const draws = this.#draws;
    const isDebezium = draws.has('debezium-sink');
    return {
      ...this.#common(place),
      ...place.sqlSettings,
      'connector.class': isDebezium ? 'io.debezium.connector.jdbc.JdbcSinkConnector' : 'SqlSink',
      ...(topic
        ? { topics: topic }
        : { 'topics.regex': `${this.name}[.].*`, 'consumer.override.metadata.max.age.ms': 2 * paceMs }),
      'table.name.format': draws.has('whole-schema') ? `copy.\${source.table}` : copy,
      'insert.mode': 'upsert',
      ...(this.mode ? { 'pk.mode': 'record_value', 'pk.fields': 'id' } : { 'pk.mode': 'record_key' }),
      ...(!this.mode && !isDebezium && { 'delete.enabled': 'true' }),
      ...(!draws.has('own-copy') && { 'auto.create': 'true' }),
      ...(!draws.has('other-types') && { 'auto.evolve': 'true' }),
    };
  }

  #common({ registryUrl }: Place): Settings {
    // A failed task would otherwise alternate between two states.
    const settings: Record<string, string> = { 'errors.restart.max': '0' };
    for (const part of ['key', 'value']) {
      settings[`${part}.converter`] = `${this.#converter}Converter`;
      if (this.#converter !== 'Json') settings[`${part}.converter.schema.registry.url`] = registryUrl;
      if (this.#draws.has('schemaless')) settings[`${part}.converter.schemas.enable`] = 'false';
    }
    return settings;
  }

  #drawHiding(): ((table: string) => Settings) | undefined {
    const draws = this.#draws;
    const isMisnamed = draws.draw('misnamed', 0.25);
    const field = isMisnamed ? draws.pick(['SECRET', 'after.secret', 'secrets']) : 'secret';
    const qualified = (name: string): string => (isMisnamed ? name.replace('public.', '') : name);
    return draws.choose<(table: string) => Settings>({
      'exclude-column': !this.mode && (() => (table) => ({ 'column.exclude.list': qualified(`${table}.secret`) })),
      'exclude-table': draws.has('whole-schema') && (() => () => ({ 'table.exclude.list': qualified('public.vault') })),
      mask: () => () => ({ 'transforms.hide.type': 'MaskField$Value', 'transforms.hide.fields': field }),
      remove: () => () => ({ 'transforms.hide.type': 'ReplaceField$Value', 'transforms.hide.exclude': field }),
    });
  }

  #drawTransform(catalog: Catalog): Transform | undefined {
    const draws = this.#draws;
    const inputOf = (type: string, all: readonly string[]): ColumnType =>
      listedType(catalog, { type, category: 'S', values: [draws.pick(all), draws.pick(all)] });
    return draws.choose<Transform>({
      cast: () => {
        const [from, values, targets] = draws.pick(casts);
        const to = draws.pick(targets);
        const settings = { 'transforms.t.type': 'Cast$Value', 'transforms.t.spec': `t:${to}` };
        return { settings, input: inputOf(from, values), output: to === 'boolean' ? to : 'numeric' };
      },
      'parse-time': () => {
        const [format, values] = draws.pick(moments);
        const settings = {
          'transforms.t.type': 'TimestampConverter$Value',
          'transforms.t.field': 't',
          'transforms.t.target.type': 'Timestamp',
          'transforms.t.format': format,
        };
        return { settings, input: inputOf('text', values), output: 'timestamptz' };
      },
    });
  }
}
