import { types } from 'node:util';
import type { ClientLogger, ConsumerRecord } from '@naru/client';
import { isObservable } from '@naru/client/internal';
import type { Awaitable } from '../api/connector.ts';
import type { ConversionLoss, Converter } from '../api/converter.ts';
import { DataError } from '../api/errors.ts';
import type { ConnectRecord, Header, SinkRecord, TopicOffset } from '../api/record.ts';
import type { Predicate, Transform } from '../api/transform.ts';
import type { Warnings } from '../api/warnings.ts';
import { placeholderGuard } from '../connectors/unavailable-values.ts';
import { keyValues } from '../data/key-values.ts';
import type { SchemaAndValue } from '../data/schema.ts';
import { withEarlierKeys } from '../earlier/key-forms.ts';
import type { Part, Plan } from '../plugins/plan.ts';
import { isUserCode } from '../plugins/user-code.ts';
import { copyOfRecord, noHeaders } from './own-copies.ts';
import { converterGuard, withOwnInput } from './user-converters.ts';

/** Where a record has failed, with the names of Kafka Connect's stages. */
export interface Stage {
  readonly stage: `${Uppercase<Part>}_CONVERTER` | 'TRANSFORMATION' | 'TASK_PUT' | 'TASK_POLL' | 'KAFKA_PRODUCE';
  /** The plugin as the configuration names it. */
  readonly plugin: string;
}

/** An error of a plugin, with its stage. */
export class StageFailure {
  readonly at: Stage;
  readonly error: unknown;

  constructor(at: Stage, error: unknown) {
    this.at = at;
    this.error = error;
  }
}

/** A record as the producer sends it. */
export interface EncodedRecord {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly timestamp: number | undefined;
  readonly headers: readonly (readonly [string, Uint8Array | null])[] | undefined;
  /** The bytes that select the partition, if those are not the key. */
  readonly keyValues?: Uint8Array;
}

interface ConverterStage extends Stage {
  readonly converter: Converter;
  /** Whether a user's sink receives the consumed bytes themselves, and can overwrite them. */
  readonly lendsBytes?: boolean;
}

interface TransformStage extends Stage {
  readonly transform: Transform;
  readonly predicate: Predicate | undefined;
  readonly negate: boolean;
}

/** The built-in converters whose results can be views of the consumed bytes. */
const returnsViews = /ByteArray|Protobuf|SimpleHeader/;

export async function createPipeline(
  plan: Plan,
  log?: ClientLogger,
  warnings?: Warnings,
  hasEarlierKeys = false,
): Promise<Pipeline> {
  const { converters, transforms, common } = plan;
  const hasUserSteps = transforms.some(({ name, predicate }) => isUserCode(name) || isUserCode(predicate?.name ?? ''));
  const reachesUser = hasUserSteps || isUserCode(common['connector.class']);
  // One copy of all bytes of a `put` is much cheaper than one for each record, but it serves only a retry.
  const mayLend = plan.type === 'sink' && !hasUserSteps && !plan.sink['errors.deadletterqueue.topic.name'];
  const guarded = converterGuard();
  const create = async (part: Part): Promise<ConverterStage> => {
    const { name, plugin, config, properties } = converters[part];
    const stage = `${part.toUpperCase() as Uppercase<Part>}_CONVERTER` as const;
    const converter = await plugin.create(config, part, properties, log);
    if (part === 'key' && hasEarlierKeys)
      return { stage, plugin: name, converter: await withEarlierKeys(converter, plan) };
    if (isUserCode(name)) return { stage, plugin: name, converter: guarded(converter) };
    const isExposed = reachesUser && returnsViews.test(name);
    if (isExposed && mayLend && part !== 'header') return { stage, plugin: name, converter, lendsBytes: true };
    return { stage, plugin: name, converter: isExposed ? withOwnInput(converter) : converter };
  };
  const steps = transforms.map(({ name, plugin, config, predicate, negate }): TransformStage => {
    const selects = predicate?.plugin.create(predicate.config);
    return {
      stage: 'TRANSFORMATION',
      plugin: name,
      transform: plugin.create(config, log, warnings),
      predicate: selects,
      negate,
    };
  });
  const pipeline = new Pipeline(
    await create('key'),
    await create('value'),
    await create('header'),
    steps,
    hasUserSteps,
  );
  // A sink that has this setting itself can keep the values that placeholders stand for.
  const setting = 'unavailable.value.placeholder';
  if (plan.type === 'sink' && plan.sink[setting] !== '' && !(setting in plan.config))
    pipeline.guard = placeholderGuard(plan.sink[setting]);
  pipeline.reportLosses(({ topic, problem, setting }) => {
    const fix = setting ? ([{ kind: 'setting', text: setting }] as const) : undefined;
    warnings?.reportGap({
      id: 'converter',
      message: 'a converter has changed values',
      place: `in ${topic}, ${problem}`,
      steps: fix,
    });
  });
  return pipeline;
}

/**
 * The converters and transforms of a task. Its methods throw a `StageFailure`, and return a promise only if a converter
 * has returned one.
 */
export class Pipeline {
  /** Built-in plugins neither change their arguments nor reuse their results, which saves the copies. */
  readonly hasUserCode: boolean;
  /** Keeps change capture's placeholders from the sink. */
  guard: ((record: SinkRecord) => SinkRecord) | undefined;
  readonly lendsBytes: boolean;
  readonly #hasUserSteps: boolean;
  readonly #key: ConverterStage;
  readonly #value: ConverterStage;
  readonly #header: ConverterStage;
  readonly #steps: readonly TransformStage[];

  constructor(
    key: ConverterStage,
    value: ConverterStage,
    header: ConverterStage,
    steps: readonly TransformStage[],
    hasUserSteps: boolean,
  ) {
    this.#key = key;
    this.#value = value;
    this.#header = header;
    this.#steps = steps;
    this.#hasUserSteps = hasUserSteps;
    this.lendsBytes = Boolean(key.lendsBytes || value.lendsBytes);
    this.hasUserCode = hasUserSteps || [key, value, header].some(({ plugin }) => isUserCode(plugin));
  }

  reportLosses(report: (loss: ConversionLoss) => void): void {
    for (const { converter } of [this.#key, this.#value]) converter.reportLosses?.(report);
  }

  /** Transforms and converts a record of a source. */
  encode(original: ConnectRecord, hasKeyValues = false): Awaitable<readonly EncodedRecord[]> {
    const record = this.hasUserCode ? copyOfRecord(original) : original;
    const encode = hasKeyValues ? this.#encodeWithKeyValues : this.#encodeOne;
    const encoded = this.#steps.length === 0 ? [encode(record)] : this.#transform(record, false).map(encode);
    return encoded.some(isPromise) ? Promise.all(encoded) : (encoded as EncodedRecord[]);
  }

  /** Converts and transforms a record of a sink. */
  decode(raw: ConsumerRecord, origin: TopicOffset): Awaitable<readonly SinkRecord[]> {
    const { topic } = raw;
    const key = convert(this.#key, 'toConnect', topic, raw.key);
    const value = convert(this.#value, 'toConnect', topic, raw.value);
    if (raw.headers.length === 0 && !isPromise(key) && !isPromise(value)) {
      return this.#decoded(raw, origin, key, value, noHeaders);
    }
    const parts = [key, value, ...raw.headers.map(([, bytes]) => convert(this.#header, 'toConnect', topic, bytes))];
    return whenAll(parts, ([readyKey, readyValue, ...values]) => {
      const headers = values.map((header, index) => ({ key: raw.headers[index]?.[0] as string, ...header }));
      return this.#decoded(raw, origin, readyKey as SchemaAndValue, readyValue as SchemaAndValue, headers);
    });
  }

  #decoded(
    { topic, partition, timestamp }: ConsumerRecord,
    origin: TopicOffset,
    key: SchemaAndValue,
    value: SchemaAndValue,
    headers: readonly Header[],
  ): readonly SinkRecord[] {
    const record = {
      topic,
      partition,
      key: key.value,
      keySchema: key.schema,
      value: value.value,
      valueSchema: value.schema,
      timestamp: timestamp < 0 ? undefined : timestamp,
      headers,
      origin,
    };
    if (this.#steps.length === 0) return [this.#guarded(record)];
    const results = this.#transform(record, true) as SinkRecord[];
    for (let i = 0; i < results.length; i++)
      results[i] = this.#guarded(results[i]!.origin === origin ? results[i]! : { ...results[i]!, origin });
    return results;
  }

  #guarded(record: SinkRecord): SinkRecord {
    try {
      return this.guard ? this.guard(record) : record;
    } catch (error) {
      throw new StageFailure(this.#value, error);
    }
  }

  readonly #encodeOne = (record: ConnectRecord): Awaitable<EncodedRecord> => {
    const { topic, partition, timestamp, headers = noHeaders } = record;
    const key = convert(this.#key, 'fromConnect', topic, { schema: record.keySchema, value: record.key ?? null });
    const value = convert(this.#value, 'fromConnect', topic, { schema: record.valueSchema, value: record.value });
    if (headers.length === 0 && !isPromise(key) && !isPromise(value)) {
      return { topic, partition, key, value, timestamp, headers: undefined };
    }
    const encodeHeader = (header: Header): Awaitable<Uint8Array | null> =>
      header.schema === undefined && header.value instanceof Uint8Array
        ? header.value
        : convert(this.#header, 'fromConnect', topic, header);
    return whenAll([key, value, ...headers.map(encodeHeader)], ([readyKey = null, readyValue = null, ...values]) => {
      const pairs = values.map((bytes, index) => [headers[index]?.key as string, bytes] as const);
      return { topic, partition, key: readyKey, value: readyValue, timestamp, headers: pairs };
    });
  };

  readonly #encodeWithKeyValues = (record: ConnectRecord): Awaitable<EncodedRecord> => {
    const { key = null, keySchema, partition } = record;
    if (key === null || partition !== undefined) return this.#encodeOne(record);
    return whenAll([this.#encodeOne(record)], ([encoded]) => {
      try {
        return { ...encoded!, keyValues: keyValues(key, keySchema) };
      } catch (error) {
        throw new StageFailure(this.#key, error);
      }
    });
  };

  /** Results that are `kept` outlive the next call of a transform, which may reuse its objects. */
  #transform(record: ConnectRecord, areKept: boolean, from = 0): ConnectRecord[] {
    let current = record;
    for (let index = from; index < this.#steps.length; index++) {
      const result = apply(this.#steps[index] as TransformStage, current);
      if (result === null) return [];
      if (Array.isArray(result)) return result.flatMap((one) => this.#transform(one, true, index + 1));
      current = result as ConnectRecord;
    }
    return [areKept && this.#hasUserSteps ? copyOfRecord(current) : current];
  }
}

function apply(step: TransformStage, record: ConnectRecord): ReturnType<Transform> {
  try {
    const isSelected: unknown = step.predicate === undefined ? !step.negate : step.predicate(record);
    if (isPromise(isSelected)) isSelected.catch(() => {});
    if (isDeferred(isSelected)) throw new DataError('a predicate must return a boolean, and cannot be asynchronous');
    if (Boolean(isSelected) === step.negate) return record;
    const result = step.transform(record);
    if (result === null || (Array.isArray(result) ? result.every(isRecord) : isRecord(result))) return result;
    if (isPromise(result)) result.catch(() => {});
    throw new DataError('a transform must return a record with a topic and a value, an array of records, or null');
  } catch (error) {
    throw new StageFailure(step, error);
  }
}

/** Such a result would count as true for every record. */
function isDeferred(result: unknown): boolean {
  if (typeof result !== 'object' || result === null) return false;
  return isPromise(result) || isObservable(result) || types.isGeneratorObject(result);
}

function isRecord(result: unknown): boolean {
  return (
    typeof (result as ConnectRecord | undefined)?.topic === 'string' && (result as ConnectRecord).value !== undefined
  );
}

function convert<Method extends 'fromConnect' | 'toConnect'>(
  at: ConverterStage,
  method: Method,
  topic: string,
  input: Parameters<Converter[Method]>[1],
): Awaitable<Awaited<ReturnType<Converter[Method]>>> {
  try {
    const { converter } = at;
    const result =
      method === 'toConnect'
        ? converter.toConnect(topic, input as never)
        : converter.fromConnect(topic, input as never);
    return (isPromise(result) ? handled<unknown>(result.catch(rethrowAt(at))) : result) as never;
  } catch (error) {
    throw new StageFailure(at, error);
  }
}

function rethrowAt(at: Stage): (error: unknown) => never {
  return (error) => {
    throw new StageFailure(at, error);
  };
}

function whenAll<T, Result>(
  parts: readonly Awaitable<T>[],
  combine: (parts: readonly T[]) => Result,
): Awaitable<Result> {
  return parts.some(isPromise) ? handled(Promise.all(parts).then(combine)) : combine(parts as T[]);
}

/** Nobody awaits the promise if the next part of the same record throws. */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

export function isPromise(value: unknown): value is Promise<unknown> {
  return value instanceof Promise;
}
