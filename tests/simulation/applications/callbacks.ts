import { ignore, type Program } from './program.ts';

/** One call of a callback. */
interface Invocation {
  readonly program: Program;
  readonly values: readonly unknown[];
  /** Ends the callback, and returns its correct result. */
  succeed(): unknown;
  fail(): never;
}

const behaviours = {
  throws: ({ fail }) => fail(),
  rejects: async ({ fail }) => fail(),
  'rejects later': ({ program, fail }) => program.sleep(program.moment()).then(fail),
  'returns a promise': async ({ succeed }) => succeed(),
  'returns nothing': ({ succeed }) => void succeed(),
  'is slow': ({ program, succeed }) => program.sleep(program.pick([5, 100, 400, 1_500])).then(succeed),
  blocks: ({ program, succeed }) => {
    const { process } = program.stage;
    process.block(program.pick([10, 10, 50, 300, 2_500]));
    program.isDisturbed ||= process.blockedMs > 1_000;
    return succeed();
  },
  'changes its argument': ({ program, values, succeed, fail }) => {
    for (const value of values) change(value, false);
    return program.chance(0.5) ? succeed() : fail();
  },
  'overwrites its bytes': ({ program, values, succeed, fail }) => {
    for (const value of values) change(value, true);
    return program.chance(0.5) ? succeed() : fail();
  },
  'calls the client': ({ program, succeed }) => {
    void program.act();
    return succeed();
  },
  'awaits the client': ({ program, succeed }) => program.act().then(succeed),
} satisfies Record<string, (invocation: Invocation) => unknown>;

export type Behaviour = keyof typeof behaviours;

export interface CallbackOptions {
  /** Whether the SDK waits for a returned promise. Otherwise, its rejection is the application's own. */
  readonly isAwaited?: boolean;
  /** The probability that the callback misbehaves at all. */
  readonly carelessness?: number;
  readonly errors?: readonly Error[];
  /** What the manual forbids this callback to do. */
  readonly except?: readonly Behaviour[];
}

/** The body of a callback, which receives its arguments and the result of a careful callback. */
export type Body = <T>(values: readonly unknown[], result: T, onEnd?: (isOk: boolean, how?: Behaviour) => void) => T;

/** Draws the habits of a callback. It misbehaves only a few times, so that every program can finish its work. */
export function careless(program: Program, name: string, options: CallbackOptions = {}): Body {
  const { isAwaited = false, carelessness = program.carelessness, errors = [], except = [] } = options;
  const allowed = (Object.keys(behaviours) as Behaviour[]).filter((each) => !except.includes(each));
  const habits = [program.pick(allowed), program.pick(allowed)];
  const rate = program.pick([0.15, 0.4, 1]);
  let remaining = program.chance(carelessness) ? program.pick([1, 3, 6]) : 0;
  return (values, result, onEnd = ignore) => {
    if (remaining === 0 || !program.chance(rate)) {
      onEnd(true);
      return result;
    }
    remaining--;
    const how = program.pick(habits);
    program.note(`  ${name} ${how}`);
    const succeed = (): unknown => {
      onEnd(true, how);
      return result;
    };
    const fail = (): never => {
      const unusual = [undefined, null, 'text', Object.create(null)];
      const error = program.pick(program.chance(0.2) ? unusual : [new Error(`${name} has failed`), ...errors]);
      program.note(`  ${name} ends with`, error);
      onEnd(false, how);
      throw error;
    };
    const returned = behaviours[how]({ program, values, succeed, fail });
    if (!isAwaited && returned instanceof Promise) program.ownRejections.add(returned);
    return returned as typeof result;
  };
}

/** A careless callback whose result and outcome do not matter to the model. */
export function listener(program: Program, name: string, options?: CallbackOptions): (...values: unknown[]) => void {
  const body = careless(program, name, options);
  return (...values) => body(values, undefined);
}

/** The body of a callback that receives the error of its call, and may want to end the program for it. */
export function resultCallback(program: Program, name: string): (error: unknown, result: unknown) => void {
  const body = careless(program, name);
  const isStrict = program.chance(0.3);
  return (error, result) => {
    if (!error) return body([result], undefined);
    const expect = (thrown: unknown): never => {
      program.note(`  ${name} reacts to its error with`, thrown);
      program.dueExceptions.push(thrown);
      throw thrown;
    };
    let returned: unknown;
    try {
      if (isStrict) throw program.pick([error, new Error(`${name} gives up`, { cause: error })]);
      returned = body([result], undefined);
    } catch (thrown) {
      expect(thrown);
    }
    return returned instanceof Promise ? returned.catch(expect) : returned;
  };
}

/** Changes all data in a value, unless it is frozen. Returns another value for the property that held it. */
export function change(value: unknown, overwritesBytes: boolean): unknown {
  if (typeof value === 'string') return 'changed';
  if (typeof value === 'number') return value + 1;
  if (typeof value === 'bigint') return value + 5n;
  if (value instanceof Uint8Array) return overwritesBytes ? value.fill(35) : Buffer.from('changed');
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  if (value instanceof AbortSignal || value instanceof Error) return value;
  if (value instanceof Map || value instanceof Set) value.clear();
  if (value instanceof Date) value.setTime(0);
  // The offset of a record may be an accessor of its class.
  for (const key of new Set([...Object.keys(value), ...('offset' in value ? ['offset'] : [])]))
    Reflect.set(value, key, change(Reflect.get(value, key), overwritesBytes));
  if (Array.isArray(value)) value.length = 0;
  return value;
}
