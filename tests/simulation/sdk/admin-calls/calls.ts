import { isDeepStrictEqual } from 'node:util';
import { type Case, cases } from './cases.ts';
import { clientOf, scenes, startScene, type World } from './scenes.ts';

export interface Outcome {
  /** The state of the scene after the call. */
  readonly state: State | 'unchanged';
  /** An error is reduced to its name. */
  readonly result: unknown;
}

type Call = (...args: unknown[]) => Promise<unknown>;
type State = Readonly<Record<string, unknown>>;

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

function plain(value: unknown): unknown {
  function replace(this: State, key: string): unknown {
    const field = this[key];
    if (incidental.test(key)) return undefined;
    // The epochs of a description with an error have no meaning.
    if (this.error !== undefined && key.endsWith('Epoch')) return undefined;
    if (field instanceof Error) return field.name === 'ApiError' ? `ApiError ${Object(field).code}` : field.name;
    if (field instanceof Uint8Array) return Buffer.from(field).toString('hex');
    if (field instanceof Map) return Object.fromEntries(field);
    if (typeof field === 'string') return field.replace(/^[\w-]{22}$|^\d{10}-\d{13}-.*/, 'ID');
    return typeof field === 'bigint' ? `${field}n` : (field ?? null);
  }
  return JSON.parse(JSON.stringify(value, replace));
}

/** Failed items are part of the result. */
async function settled(result: unknown): Promise<unknown> {
  return Object(result).settled?.() ?? result;
}

async function stateOf({ admin }: World, scene: Case['scene']): Promise<State> {
  const parts = Object.entries(scenes[scene].state(admin)).map(async ([name, part]) => [
    name,
    plain(await settled(part)),
  ]);
  return Object.fromEntries(await Promise.all(parts));
}

async function makeCall(world: World, call: string, options: object): Promise<unknown> {
  const { args, always }: Case = cases[call as keyof typeof cases];
  const given = typeof args === 'function' ? await args(world) : args;
  await using client = clientOf(world.cluster, 'naru');
  const method = callsOf(client.admin()).get(call)!;
  const result = await settled(method(...given, { ...always, ...options })).catch((error: unknown) => error);
  // A request can take effect after its call has ended.
  await world.pause(2_000);
  return plain(result);
}

/** Returns a function that makes a call in the scene. The scene is set up again after a call has changed it. */
export function callerIn(scene: Case['scene']): (call: string, options?: object) => Promise<Outcome> {
  let world: World | undefined;
  let before: State = {};
  return async (call, options = {}) => {
    // Nothing in a scene expires within this time.
    if (world === undefined || world.cluster.sim.nowMs > 240_000) {
      world = await startScene(scenes[scene]);
      before = await world.cluster.sim.complete(stateOf(world, scene));
    }
    const result = await world.cluster.sim.complete(makeCall(world, call, options));
    const after = await world.cluster.sim.complete(stateOf(world, scene));
    if (isDeepStrictEqual(after, before)) return { state: 'unchanged', result };
    world = undefined;
    return { state: after, result };
  };
}
