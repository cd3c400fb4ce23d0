import type { BrokerView } from '../broker-view.ts';
import { serviceSettings } from '../service-settings.ts';
import { ConnectClient } from './connect-client.ts';

const refreshMs = 60_000;
/** A service that hangs must not hold up the list of topics. */
const waitMs = 500;

const losses = {
  schemas: 'the schema registry. All schemas will be lost, and consumers cannot decode records without them',
  configs: 'Connect. All connectors will be lost',
  offsets: 'Connect. The offsets of all source connectors will be lost, so they will repeat or skip data',
  status: 'Connect. The states of all connectors will be lost',
};
type Role = keyof typeof losses;

/** The usual names identify the topics even if a service is stopped, or is not known to the console. */
const usualNames: Readonly<Record<Role, RegExp>> = {
  schemas: /^_schemas$/,
  configs: /^_*(?:docker-|kafka-)?connect[-_.](?:cluster-)?configs?$/,
  offsets: /^_*(?:docker-|kafka-)?connect[-_.](?:cluster-)?offsets?$/,
  status: /^_*(?:docker-|kafka-)?connect[-_.](?:cluster-)?status(?:es)?$/,
};
const roles = Object.keys(losses) as Role[];

/** Recognizes the topics in which Connect and the schema registry keep their state. */
export class ServiceTopics {
  readonly #view: BrokerView;
  readonly #reported: Partial<Record<Role, string>> = {};
  #last: { readonly askedMs: number; readonly done: Promise<void> } | undefined;

  constructor(view: BrokerView) {
    this.#view = view;
  }

  /** Returns a test that includes the brokers' own topics. */
  async internal(): Promise<(topic: string) => boolean> {
    await this.#refresh();
    return (topic) => topic.startsWith('__') || this.#roleOf(topic) !== undefined;
  }

  /** Describes what is lost with the records of a topic, if a service owns it. */
  async warnings(topic: string): Promise<string[]> {
    await this.#refresh();
    const role = this.#roleOf(topic);
    return role === undefined ? [] : [`${topic} is an internal topic of ${losses[role]}.`];
  }

  #roleOf(topic: string): Role | undefined {
    return roles.find((role) => this.#reported[role] === topic || usualNames[role].test(topic));
  }

  #refresh(): Promise<void> {
    const { clock, timers } = this.#view.runtime;
    const askedMs = clock.monotonicMs();
    if (this.#last !== undefined && askedMs - this.#last.askedMs < refreshMs) return this.#last.done;
    const calls = (['connect', 'schema.registry'] as const).map(async (service) => {
      const client = new ConnectClient(serviceSettings(this.#view, service));
      Object.assign(this.#reported, await client.call('GET', '/v1/metadata/topics'));
    });
    const done = new Promise<void>((resolve) => {
      const timer = timers.after(waitMs, resolve);
      // Other implementations of the services lack the route, and the first page reports a service that is down.
      void Promise.allSettled(calls).then(() => resolve(timer.cancel()));
    });
    this.#last = { askedMs, done };
    return done;
  }
}
