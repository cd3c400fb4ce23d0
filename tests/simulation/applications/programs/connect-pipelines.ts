/** Careless converters and transforms. A value is `{ id, steps }`, where `steps` counts its transforms. */
import type { ConnectRecord, Converter, Properties, Transform } from '../../../../services/connect/src/index.ts';
import type { Behaviour, Body } from '../callbacks.ts';
import type { Life, Tasks } from './connect-tasks.ts';

interface Value {
  id: string;
  steps?: number;
}

/** What the model knows about a record. */
interface Known {
  /** A plugin has failed for the record before the stop of its task, which justifies skipping it. */
  hasFailed?: boolean;
}

const changes: readonly Behaviour[] = ['changes its argument', 'overwrites its bytes'];

export class Pipelines {
  readonly config: Properties;
  /** The number of transforms. */
  readonly steps: number;
  /** Whether a stopped task may finish the records of its poll. */
  completesPolls = false;
  readonly #tasks: Tasks;
  readonly #find: (id: string) => Known | undefined;
  readonly #bodies: Record<'converter' | 'transform' | 'predicate', Body>;
  readonly #scratch = Buffer.alloc(64);

  constructor(tasks: Tasks, find: (id: string) => Known | undefined) {
    const { program, focus } = tasks;
    this.#tasks = tasks;
    this.#find = find;
    this.steps = focus === 'transform' ? 1 : program.pick([0, 0, 1, 2]);
    const aliases = ['a', 'b'].slice(0, this.steps);
    const isOwn = focus === 'converter' || program.chance(0.6);
    this.config = {
      'key.converter': isOwn ? './bytes.ts' : 'ByteArrayConverter',
      'header.converter': isOwn ? './bytes.ts' : 'ByteArrayConverter',
      'value.converter': isOwn ? './value.ts' : 'JsonConverter',
      'value.converter.schemas.enable': 'false',
      transforms: aliases.join(),
      ...Object.fromEntries(aliases.map((alias) => [`transforms.${alias}.type`, `./${alias}.ts`])),
      ...(this.steps > 0 && program.chance(0.3) && predicateSettings),
    };
    this.#bodies = {
      converter: tasks.body('converter'),
      transform: tasks.body('transform'),
      // Such a predicate would only do what its author has asked for.
      predicate: tasks.body('predicate', { except: [...changes, 'returns nothing'] }),
    };
  }

  pluginsOf(life: Life): Record<string, unknown> {
    const plugin = (create: (config: unknown, part: string) => unknown): unknown => ({ config: {}, create });
    const predicate = (record: ConnectRecord): boolean => this.#call(life, 'predicate', record.value, 0, record, true);
    return {
      './bytes.ts': plugin((_, part) => this.#bytesConverter(life, part)),
      './value.ts': plugin(() => this.#valueConverter(life)),
      './a.ts': plugin(() => this.#transform(life, 0)),
      './b.ts': plugin(() => this.#transform(life, 1)),
      './predicate.ts': plugin(() => predicate),
    };
  }

  /** Whether the value is that of a record after this many transforms. */
  isOriginal(value: unknown, steps = this.steps): boolean {
    return this.#find(Object(value).id) !== undefined && (Object(value).steps ?? 0) === steps;
  }

  /** All converters may write their results into one buffer. */
  #inScratch(bytes: Uint8Array): Buffer {
    if (!this.#tasks.program.reusesArguments) return Buffer.from(bytes);
    this.#tasks.program.exercise('converter', 'ownership');
    this.#scratch.set(bytes);
    return this.#scratch.subarray(0, bytes.length);
  }

  #bytesConverter(life: Life, part: string): Converter {
    const { program } = this.#tasks;
    const isAsynchronous = program.chance(0.2);
    const convert = <T>(isFirst: boolean, bytes: Buffer | null, wrap: (bytes: Buffer | null) => T): T | Promise<T> => {
      if (isFirst && part === 'key')
        program.check(!life.isStopped || this.completesPolls, 'no record starts after the stop');
      const result = wrap(bytes && this.#inScratch(bytes));
      if (program.reusesArguments) bytes?.fill(35);
      return isAsynchronous ? Promise.resolve(result) : result;
    };
    return {
      // A source's record starts with its transforms.
      fromConnect: (_, { value }) => convert(this.steps === 0, value as Buffer | null, (bytes) => bytes),
      toConnect: (_, bytes) => convert(true, bytes, (value) => ({ value })),
    };
  }

  #valueConverter(life: Life): Converter {
    const { reusesArguments } = this.#tasks.program;
    const reused = { value: {} };
    const after = <T>(next: () => T | Promise<T>): T | Promise<T> =>
      this.#tasks.work('converter')?.then(next) ?? next();
    return {
      fromConnect: (_, data) =>
        after(() => {
          const bytes = Buffer.from(JSON.stringify(data.value));
          const result = this.#call(life, 'converter', data.value, this.steps, data, bytes);
          return result === bytes ? this.#inScratch(bytes) : result;
        }),
      toConnect: (_, bytes) =>
        after<{ value: unknown }>(() => {
          const value = bytes?.[0] === 0x7b ? JSON.parse(`${bytes}`) : bytes;
          const result = this.#call(life, 'converter', value, 0, bytes, reusesArguments ? reused : { value });
          if (result instanceof Promise) return result.then((late) => late && { value });
          Object.assign(reused.value, value);
          return result;
        }),
    };
  }

  #transform(life: Life, steps: number): Transform {
    const { program } = this.#tasks;
    const reused = { value: {} };
    return (record) => {
      void this.#tasks.work('transform');
      const { value, key, headers } = record;
      for (const schema of [record.keySchema, ...headers.map((header) => header.schema)]) Object.freeze(schema);
      const own = (bytes: unknown): unknown => (bytes instanceof Buffer ? Buffer.from(bytes) : bytes);
      const result = {
        ...record,
        key: own(key),
        value: Object.assign(program.reusesArguments ? reused.value : {}, value, { steps: steps + 1 }),
        headers: headers.map((header) => ({ ...header, value: own(header.value) })),
      };
      if (program.reusesArguments) program.exercise('transform', 'ownership');
      // The argument of the second transform is the reused result of the first.
      const changed = steps > 0 && program.reusesArguments ? {} : record;
      return this.#call(life, 'transform', value, steps, changed, result);
    };
  }

  /** Checks the value that a function has received, and lets the function misbehave. */
  #call<T>(life: Life, name: 'converter' | 'transform' | 'predicate', ...call: [unknown, number, unknown, T]): T {
    const { program, connect } = this.#tasks;
    const [value, steps, argument, result] = call;
    const [entryPoint, id] = [name === 'converter' ? name : 'transform', (value as Value | null)?.id];
    program.note(`  ${name} receives`, id);
    program.check(this.isOriginal(value, steps), `a ${entryPoint} receives the original record`, value);
    const known = this.#find(id ?? '') ?? {};
    const onFailure = (error: unknown): never => {
      const isRetriable = error instanceof connect.RetriableError;
      if (!isRetriable) program.exercise(entryPoint, life.isStopped ? 'closing' : 'errors');
      known.hasFailed ||= !isRetriable && !life.isStopped;
      throw error;
    };
    const onEnd = (isOk: boolean, how?: Behaviour): void => {
      known.hasFailed ||= isOk && how === 'returns nothing';
      if (isOk && how !== undefined) program.exercise(entryPoint, 'progress');
    };
    try {
      if (this.#tasks.mood === 'careless' && program.chance(0.03)) void program.act();
      if (life.isStopped) throw new connect.DataError('the pool is closed');
      this.#tasks.spoil(entryPoint, argument);
      const returned = this.#bodies[name]([argument], result, onEnd);
      if (!(returned instanceof Promise)) return returned;
      known.hasFailed ||= name !== 'converter';
      return returned.catch(onFailure) as T;
    } catch (error) {
      return onFailure(error);
    }
  }
}

const predicateSettings = { predicates: 'p', 'predicates.p.type': './predicate.ts', 'transforms.a.predicate': 'p' };
