import { type SinkConnector, type SinkContext, type SinkTask, sink } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SinkRecord } from '../../api/record.ts';
import { jsonText } from '../../data/json.ts';
import { readable } from '../../data/readable.ts';
import { wellFormed } from '../key-bytes.ts';
import { plainText } from './body.ts';
import { Endpoint, endpointProblems, endpointSettings, headerPrefix } from './endpoint.ts';
import { fillTemplate, placeholdersOf } from './url-template.ts';

const settings = {
  'http.url': {
    type: 'string',
    required: true,
    doc: `The URL that receives the records. Its path and query may contain \${topic} and \${key}.`,
  },
  'http.method': {
    type: 'string',
    oneOf: ['POST', 'PUT', 'PATCH'],
    anyCase: true,
    default: 'POST',
    doc: 'The method of the requests.',
  },
  'http.body.format': {
    type: 'string',
    oneOf: ['single', 'array', 'lines'],
    default: 'single',
    doc: 'Whether a body is the value of one record, a JSON array of values, or one JSON value on each line.',
  },
  'batch.size': { type: 'int', default: 500, min: 1, doc: 'The maximum number of records in an array or in lines.' },
  'http.record.error.statuses': {
    type: 'list',
    refuse: (list: readonly string[]) =>
      list.every((one) => /^4\d\d$/.test(one)) ? undefined : 'list statuses such as 400',
    doc: `The statuses that blame a record. The default is 400, 409, 413 and 422, and with \${key} also 404, 410 and 414.`,
  },
  ...endpointSettings,
} as const satisfies PluginSettings;

type Context = SinkContext<PluginConfig<typeof settings>>;

/** Sends the values of records to a URL. */
export const HttpSink: SinkConnector = sink({
  config: settings,
  prefixes: [headerPrefix],
  validate: (config, properties) => endpointProblems(config, properties, ['topic', 'key']),
  start: (context) => new HttpSinkTask(context),
});

interface Entry {
  readonly record: SinkRecord;
  readonly url: string;
  readonly content: string | Uint8Array;
}

class HttpSinkTask implements SinkTask {
  /** One request for each call lets the worker commit and stop between any two of them. */
  readonly recordsPerPut: number | undefined;
  readonly #size: number;
  readonly #context: Context;
  readonly #endpoint: Endpoint;
  /** The statuses that blame the records instead of the configuration or the server. */
  readonly #refusals: readonly number[];
  /** The records that a repeated `put` need not send again. */
  readonly #done = new WeakSet<SinkRecord>();

  constructor(context: Context) {
    this.#context = context;
    this.#endpoint = new Endpoint(context);
    const hasKey = placeholdersOf(context.config['http.url']).includes('key');
    this.#size = context.config['http.body.format'] === 'single' ? 1 : context.config['batch.size'];
    // Each key has its own request.
    this.recordsPerPut = hasKey && this.#size > 1 ? undefined : this.#size;
    const ofKey = hasKey ? [404, 410, 414] : [];
    this.#refusals = context.config['http.record.error.statuses']?.map(Number) ?? [400, 409, 413, 422, ...ofKey];
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    const batch: Entry[] = [];
    for (const record of records) {
      const entry = this.#done.has(record) ? undefined : this.#entryOf(record);
      if (entry === undefined) continue;
      if (batch.length === this.#size || batch[0]?.url !== entry.url) await this.#send(batch.splice(0));
      batch.push(entry);
    }
    await this.#send(batch);
  }

  stop(): void {
    this.#endpoint.close();
  }

  #entryOf(record: SinkRecord): Entry | undefined {
    const { config, errors } = this.#context;
    const { topic, key, valueSchema } = record;
    try {
      const value = readable(record.value, valueSchema);
      const url = fillTemplate(config['http.url'], (name) => (name === 'key' ? plainText(key) : topic));
      const isRaw =
        config['http.body.format'] === 'single' && (typeof record.value === 'string' || value instanceof Uint8Array);
      const content = isRaw ? (value as string | Uint8Array) : jsonText(value);
      return { record, url, content: typeof content === 'string' ? wellFormed(content) : content };
    } catch (error) {
      errors.report(record, error);
      this.#done.add(record);
      return undefined;
    }
  }

  /** A refused batch is halved until the refused records are alone. */
  async #send(batch: readonly Entry[]): Promise<void> {
    const { config, errors } = this.#context;
    const [first] = batch;
    if (first === undefined) return;
    const [type, body] = this.#bodyOf(batch, first);
    const request = { method: config['http.method'], headers: { 'content-type': type }, body };
    const { status, body: reason } = await this.#endpoint.call(first.url, request, this.#refusals);
    if (status >= 300 && batch.length > 1) {
      await this.#send(batch.slice(0, batch.length >> 1));
      await this.#send(batch.slice(batch.length >> 1));
    } else if (status >= 300) {
      const message = `the server refused the record with status ${status}: ${reason.slice(0, 200)}`;
      errors.report(first.record, new DataError(message));
    }
    for (const { record } of batch) this.#done.add(record);
  }

  #bodyOf(batch: readonly Entry[], { record, content }: Entry): [contentType: string, body: string | Uint8Array] {
    const format = this.#context.config['http.body.format'];
    if (format === 'array') return ['application/json', `[${batch.map((entry) => entry.content).join()}]`];
    if (format === 'lines') return ['application/x-ndjson', batch.map((entry) => `${entry.content}\n`).join('')];
    if (content instanceof Uint8Array) return ['application/octet-stream', content];
    return [typeof record.value === 'string' ? 'text/plain; charset=utf-8' : 'application/json', content];
  }
}
