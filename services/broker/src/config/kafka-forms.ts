import type { ConfigInput } from '@naru/config';
import { coordinatorSettings } from './settings/coordinator-settings.ts';
import { rackAwareSelector } from './settings/replication-settings.ts';

/** Settings, and one line for each change that their author should know about. */
export interface Rewritten {
  readonly settings: ConfigInput;
  readonly remarks: readonly string[];
}

/** Returns the value of a setting as text, or '' if it is not set. */
export function textOf(input: ConfigInput, key: string): string {
  return String(input[key] ?? '').trim();
}

export function itemsOf(input: ConfigInput, key: string): readonly string[] {
  return textOf(input, key)
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** The values with which Kafka's files say that a setting is not set. */
const unset: Readonly<Record<string, string>> = {
  'advertised.listeners': '',
  'broker.id': '-1',
  'inter.broker.listener.name': '',
  'node.id': '-1',
  'process.roles': '',
};

/** Kafka 2 derived its listener from these settings if `listeners` was not set. */
const addressKeys = ['host.name', 'port', 'advertised.host.name', 'advertised.port'];

const assignorClass = /^org\.apache\.kafka\.coordinator\.group\.assignor\.(Uniform|Range)Assignor$/;

/** Replaces the forms of values that Kafka accepts and that the tables of settings do not have. */
export function withKafkaForms(input: ConfigInput): Rewritten {
  const entries = Object.entries(input).filter(
    ([key]) => !Object.hasOwn(unset, key) || textOf(input, key) !== unset[key],
  );
  const settings: Record<string, unknown> = Object.fromEntries(entries);
  const remarks: string[] = [];
  if (textOf(input, 'queued.max.request.bytes') === '-1') {
    delete settings['queued.max.request.bytes'];
    remarks.push('without effect: queued.max.request.bytes=-1 (open requests are always limited; the default applies)');
  }
  if (!/^[\w.-]{0,100}$/.test(textOf(input, 'cluster.id'))) {
    delete settings['cluster.id'];
    remarks.push("without effect: cluster.id (an id consists of up to 100 letters, digits, '.', '_' and '-')");
  }
  const { min } = coordinatorSettings['session.timeout.ms'];
  const timeout = textOf(input, 'broker.session.timeout.ms');
  if (/^\d+$/.test(timeout) && Number(timeout) < min && input['session.timeout.ms'] === undefined) {
    settings['broker.session.timeout.ms'] = min;
    remarks.push(`broker.session.timeout.ms=${timeout} is below the minimum of ${min}, which is used instead`);
  }
  const selector = textOf(input, 'replica.selector.class');
  if (selector !== '' && selector !== rackAwareSelector) {
    delete settings['replica.selector.class'];
    remarks.push(`without effect: replica.selector.class (the only supported class is ${rackAwareSelector})`);
  }
  if (Array.isArray(input['log.dirs'])) settings['log.dirs'] = textOf(input, 'log.dirs');
  if (input['group.consumer.assignors'] !== undefined) {
    const names = itemsOf(input, 'group.consumer.assignors');
    settings['group.consumer.assignors'] = names.map((name) => assignorClass.exec(name)?.[1]?.toLowerCase() ?? name);
  }
  const given = addressKeys.filter((key) => textOf(input, key) !== '');
  if (given.length > 0 && textOf(input, 'listeners') === '') {
    Object.assign(settings, listenersOfKafka2(settings));
    for (const key of addressKeys) delete settings[key];
    remarks.push(
      `the listener is ${settings.listeners}, from ${given.join(', ')}; Kafka 3 and later use 'listeners' instead`,
    );
  }
  return { settings, remarks };
}

function listenersOfKafka2(input: ConfigInput): ConfigInput {
  const uri = (host: string, port: string): string => `PLAINTEXT://${host.includes(':') ? `[${host}]` : host}:${port}`;
  const advertisedHost = textOf(input, 'advertised.host.name');
  const isAdvertised = advertisedHost !== '' || input['advertised.listeners'] !== undefined;
  // Without any host, the broker keeps its default and is reachable only from this machine.
  const host = textOf(input, 'host.name') || (isAdvertised ? '' : '127.0.0.1');
  const port = textOf(input, 'port') || '9092';
  const advertised = uri(advertisedHost || host.replace('0.0.0.0', ''), textOf(input, 'advertised.port') || port);
  return { listeners: uri(host, port), 'advertised.listeners': input['advertised.listeners'] ?? advertised };
}
