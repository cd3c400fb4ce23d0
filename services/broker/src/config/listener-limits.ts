import { type ConfigInput, defineConfig, type ProblemCollector, type Setting } from '@naru/config';
import type { Endpoint } from '../metadata/endpoint.ts';
import { ofListener } from './tls-config.ts';

/** Limits that can be set per listener, such as `listener.name.<name>.max.connections` (KIP-402, KIP-612). */
const definition = defineConfig({
  'max.connections': {
    type: 'int',
    min: 1,
    doc: 'Maximum number of open connections on this listener.',
  },
  'max.connection.creation.rate': {
    type: 'int',
    min: 1,
    doc: 'Maximum number of new connections that this listener accepts per second. Further connections are delayed.',
  },
});

export type ListenerLimit = keyof typeof definition.settings;

/** Limits by the full name of their setting. */
export type ListenerLimits = ReadonlyMap<string, number>;

const ofLimit = /^listener\.name\.([^.]+)\.(max\.connections|max\.connection\.creation\.rate)$/;

export function listenerLimitKey(listener: string, name: ListenerLimit): string {
  return `listener.name.${listener.toLowerCase()}.${name}`;
}

/** The definition of a per-listener limit as a dynamic setting. */
export function dynamicListenerLimit(key: string): Setting | undefined {
  const [, , name] = ofLimit.exec(key) ?? [];
  return name === undefined ? undefined : definition.settings[name as ListenerLimit];
}

/**
 * Separates the per-listener limits from the other settings. No table lists them, because listener names are arbitrary.
 */
export function separateListenerLimits(input: ConfigInput): {
  readonly rest: ConfigInput;
  readonly limits: ConfigInput;
} {
  const [rest, limits]: [Record<string, unknown>, Record<string, unknown>] = [{}, {}];
  for (const [key, value] of Object.entries(input)) (ofLimit.test(key) ? limits : rest)[key] = value;
  return { rest, limits };
}

/** The limits in the properties file. Limits for a nonexistent listener have no effect, as in Kafka. */
export function listenerLimitsOf(
  input: ConfigInput,
  listeners: readonly Endpoint[],
  problems: ProblemCollector,
): { readonly limits: ListenerLimits; readonly remarks: readonly string[] } {
  const limits = new Map<string, number>();
  const unused: string[] = [];
  for (const [key, value] of Object.entries(input)) {
    const [, listener = '', name = ''] = ofLimit.exec(key) ?? [];
    const checked = definition.check({ [name]: value });
    problems.add(checked.problems.map((problem) => ofListener(listener, problem)));
    const limit = checked.values[name as ListenerLimit];
    if (!listeners.some((one) => one.listener === listener.toUpperCase())) unused.push(key);
    else if (limit !== undefined) limits.set(key.toLowerCase(), limit);
  }
  const there = listeners.map((one) => one.listener).join(', ');
  const remarks = unused.length === 0 ? [] : [`without effect: ${unused.join(', ')} (the only listeners are ${there})`];
  return { limits, remarks };
}

/** The per-listener limits among the dynamic overrides. Invalid values are ignored. */
export function listenerLimitsIn(overrides: Iterable<readonly [key: string, value: string]>): ListenerLimits {
  const limits = new Map<string, number>();
  for (const [key, value] of overrides) {
    const [, , name] = ofLimit.exec(key) ?? [];
    if (name === undefined) continue;
    const limit = definition.check({ [name]: value }).values[name as ListenerLimit];
    if (limit !== undefined) limits.set(key.toLowerCase(), limit);
  }
  return limits;
}
