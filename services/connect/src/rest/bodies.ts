// Checks the bodies of requests. All functions fail with status 400.
import { HttpError } from '@naru/http';
import type { Properties } from '../api/plugin.ts';
import type { TargetState } from '../storage/config-state.ts';
import { isObject } from '../storage/state-log.ts';
import type { ConnectorOffset, Worker } from '../worker/worker.ts';

export interface NewConnector {
  readonly name: string;
  readonly properties: Properties;
  readonly target: TargetState;
}

/** The entry of a configuration must fit into a record batch with the brokers' default limit. */
const configBytesMax = 1_000_000;
const nameLengthMax = 1_000;

/** Numbers and booleans become text, as in Kafka Connect. Null removes a setting of `base`. */
export function propertiesIn(body: unknown, base: Properties = {}): Properties {
  if (!isObject(body)) throw new HttpError(400, 'The configuration must be a JSON object of settings');
  const entries = Object.entries({ ...base, ...body }).filter(([, value]) => value !== null);
  const [nested] = entries.find(([, value]) => typeof value === 'object') ?? [];
  if (nested !== undefined) {
    const fix = nested === 'config' ? 'send only the contents of "config"' : 'separate the items of a list by commas';
    throw new HttpError(400, `The value of '${nested}' must be a string: ${fix}`);
  }
  return Object.fromEntries(entries.map(([key, value]) => [key, String(value)]));
}

export function withName(name: string, properties: Properties): Properties {
  // No URL could address such a connector, so it could not be deleted.
  if (name.length > nameLengthMax || !name.isWellFormed() || name === '.' || name === '..') {
    throw new HttpError(
      400,
      `A name must be valid Unicode of at most ${nameLengthMax} characters, and not '.' or '..'`,
    );
  }
  if ((properties.name?.trim() ?? name) === name) return { ...properties, name };
  const message = `Connector name configuration (${properties.name}) doesn't match connector name in the URL (${name})`;
  throw new HttpError(400, message);
}

export function newConnectorIn(body: unknown): NewConnector {
  if (!isObject(body) || !isObject(body.config) || typeof (body.name ?? '') !== 'string') {
    throw new HttpError(400, 'The body must have the form {"name":"NAME","config":{"connector.class":"…"}}');
  }
  const properties = propertiesIn(body.config);
  const name = String(body.name ?? properties.name ?? '').trim();
  const given = body.initial_state ?? 'RUNNING';
  const state = typeof given === 'string' ? given.toUpperCase() : '';
  if (state !== 'RUNNING' && state !== 'PAUSED' && state !== 'STOPPED') {
    throw new HttpError(400, "'initial_state' must be RUNNING, PAUSED or STOPPED");
  }
  return { name, properties: withName(name, properties), target: state === 'RUNNING' ? 'STARTED' : state };
}

export function offsetsIn(body: unknown): ConnectorOffset[] {
  const offsets = isObject(body) ? body.offsets : undefined;
  if (!Array.isArray(offsets) || offsets.length === 0) {
    throw new HttpError(400, 'Partitions / offsets need to be provided for an alter offsets request');
  }
  if (offsets.every((entry) => isObject(entry?.partition) && (entry.offset === null || isObject(entry.offset)))) {
    return offsets;
  }
  throw new HttpError(400, 'Each entry must have the form {"partition":{…},"offset":{…}}; a null offset deletes it');
}

/** Reports all errors of a configuration at once, each with its setting. */
export async function checkConnector(worker: Worker, properties: Properties): Promise<void> {
  if (Buffer.byteLength(JSON.stringify(properties)) > configBytesMax) {
    throw new HttpError(
      400,
      `The configuration exceeds ${configBytesMax} bytes: use a config provider for large values`,
    );
  }
  const { settings } = await worker.validate(properties);
  const lines = settings.flatMap(({ name, errors }) =>
    errors.map((error) => (error.replaceAll('"', "'").includes(`'${name}'`) ? error : `${name}: ${error}`)),
  );
  if (lines.length === 0) return;
  const heading = `Connector configuration is invalid and contains the following ${lines.length} error(s):`;
  throw new HttpError(400, [heading, ...lines].join('\n'));
}
