import { inspect, isDeepStrictEqual } from 'node:util';
import { type Case, cases, commonOptions, type Values } from './admin-cases.ts';
import { clientOf, scenes, startScene, type World } from './admin-scenes.ts';

export interface Input {
  readonly protocol: 'naru' | 'kafka';
  readonly call: string;
  /** Keys of `choicesOf(call)`. Signals and functions could not be passed to the process of the probe. */
  readonly choices: readonly string[];
}

export interface Observed {
  /** The state of the scene after the call. */
  readonly state: State | 'unchanged';
  readonly result: unknown;
}

type Choice = Readonly<Partial<Record<'fields' | 'options', object>>>;
type Call = (...args: unknown[]) => Promise<unknown>;
type State = Readonly<Record<string, unknown>>;

const caseOf = (call: string): Case => cases[call as keyof typeof cases];

/** Each value of each option of a call, by a label such as `validateOnly=true`. */
export function choicesOf(call: string): ReadonlyMap<string, Choice> {
  const { fields = {}, options } = caseOf(call);
  const entriesOf = (part: keyof Choice, table: Values<string>): [string, Choice][] =>
    Object.entries(table).flatMap(([name, values]) =>
      values.map((value): [string, Choice] => [
        `${name}=${inspect(value, { compact: true, breakLength: Infinity })}`,
        { [part]: { [name]: value } },
      ]),
    );
  return new Map([...entriesOf('fields', fields), ...entriesOf('options', { ...commonOptions, ...options })]);
}

/** The public methods of a client and of its sub-clients. */
export function callsOf(client: object, prefix = ''): ReadonlyMap<string, Call> {
  const names = [...Object.keys(client), ...Object.getOwnPropertyNames(Object.getPrototypeOf(client))];
  return new Map(
    names
      .filter((name) => name !== 'constructor')
      .flatMap((name): [string, Call][] => {
        const member = Reflect.get(client, name);
        return typeof member === 'function'
          ? [[prefix + name, member.bind(client)]]
          : [...callsOf(member, `${prefix}${name}.`)];
      }),
  );
}

/** Generated ids and times, and the fields that contain them. */
const incidental =
  /^(\w+At|\w*[tT]imestamp|(time|age|started|ended|remaining)Ms|(topic|cluster|member|backup|host|producer)Id|cursor|batches)$/;

function plain(value: unknown, omitted: readonly string[] = []): unknown {
  function replace(this: State, key: string): unknown {
    const field = this[key];
    if (incidental.test(key) || omitted.includes(key)) return undefined;
    // The epochs of a description with an error have no meaning.
    if (this.error !== undefined && key.endsWith('Epoch')) return undefined;
    if (field instanceof Error) return field.name === 'ApiError' ? `ApiError ${Object(field).code}` : field.name;
    if (field instanceof Uint8Array) return Buffer.from(field).toString('hex');
    if (field instanceof Map) return Object.fromEntries(field);
    // Every release adds settings, so only the overrides are compared.
    if (key === 'synonyms') return undefined;
    if (key === 'entries') return (field as { source: string }[]).filter(({ source }) => /topic/i.test(source));
    if (typeof field === 'string') return field.replace(/^[\w-]{22}$|^\d{10}-\d{13}-.*/, 'ID');
    return typeof field === 'bigint' ? `${field}n` : (field ?? null);
  }
  return JSON.parse(JSON.stringify(value, replace));
}

async function stateOf({ admin }: World, scene: Case['scene']): Promise<State> {
  const parts = Object.entries(scenes[scene].state(admin)).map(async ([name, part]) => [
    name,
    part && plain(await part),
  ]);
  return Object.fromEntries(await Promise.all(parts));
}

async function makeCall(world: World, { protocol, call, choices }: Input): Promise<unknown> {
  const { args, always, omitted } = caseOf(call);
  const all = choicesOf(call);
  const chosen = (part: keyof Choice): object => Object.assign({}, ...choices.map((label) => all.get(label)![part]));
  const withFields = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(withFields);
    return typeof value === 'object' ? { ...value, ...chosen('fields') } : value;
  };
  const given = (typeof args === 'function' ? await args(world) : args).map(withFields);
  await using client = clientOf(world.cluster, protocol);
  const method = callsOf(client.admin()).get(call)!;
  const result = await method(...given, { ...always, ...chosen('options') }).catch((error: unknown) => error);
  // A request can take effect after its call has ended.
  await world.pause(2_000);
  return plain(result, omitted);
}

/** Makes each call that the release has in an unchanged scene. Each observation is an `Observed` as JSON. */
export default async function observe(inputs: readonly Input[]): Promise<Record<string, string>> {
  const observed: Record<string, string> = {};
  const available = callsOf((await startScene(scenes.topics)).admin);
  const supported = inputs.filter(({ call }) => available.has(call));
  for (const [scene, ofScene] of Map.groupBy(supported, ({ call }) => caseOf(call).scene)) {
    let world: World | undefined;
    let before: State = {};
    for (const input of ofScene) {
      // Nothing in a scene expires within this time.
      if (world === undefined || world.cluster.sim.nowMs > 240_000) {
        world = await startScene(scenes[scene]);
        before = await world.cluster.sim.complete(stateOf(world, scene));
      }
      const result = await world.cluster.sim.complete(makeCall(world, input));
      const after = await world.cluster.sim.complete(stateOf(world, scene));
      const state = isDeepStrictEqual(after, before) ? 'unchanged' : after;
      const key = [input.protocol, input.call, ...input.choices].join(' ');
      observed[key] = JSON.stringify({ state, result } satisfies Observed);
      if (state !== 'unchanged') world = undefined;
    }
  }
  return observed;
}
