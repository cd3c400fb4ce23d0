import { isUtf8 } from 'node:buffer';
import { type AssignedPartition, type SinkConnector, type SinkContext, sink } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import { type KeyedTask, keyed } from '../../api/keyed-sink.ts';
import type { SinkRecord } from '../../api/record.ts';
import { UnavailableValues } from '../unavailable-values.ts';
import { type Action, actionOf, indexOf } from './documents.ts';
import { Fractions } from './fractions.ts';
import { IndexOrigins, indexesMax } from './index-origins.ts';
import { type Mapping, mappingOf } from './mapping.ts';
import { type Refusal, SearchClient } from './search-client.ts';
import { type SearchConfig, searchSettings } from './settings.ts';

/** Writes each record as a document to the index that has the name of its topic. */
export const SearchSink: SinkConnector = sink({
  config: searchSettings,
  unsupported: {
    'data.stream.': 'data streams are not supported, so write to an index or an alias',
    'external.version.header': 'the version of a document is the offset of its record',
    'kerberos.': 'use basic authentication, an API key or a client certificate',
    'proxy.': 'the connector connects directly, so set connection.url to a reverse proxy',
  },
  renamed: { 'index.write.method': 'write.method', 'topic.to.external.resource.mapping': 'topic.index.map' },
  validate({ 'connection.url': urls, 'elastic.security.protocol': protocol }) {
    const schemes = protocol === 'SSL' ? ['https'] : ['http', 'https'];
    const isValid = (url: string): boolean =>
      URL.canParse(url) && schemes.some((scheme) => url.startsWith(`${scheme}://`)) && !/[@?#]/.test(url);
    if (urls.length > 0 && urls.every(isValid)) return {};
    return { 'connection.url': `connection.url must list ${schemes.join(' or ')} URLs without credentials` };
  },
  start: (context) => new SearchTask(context),
});

class SearchTask implements KeyedTask {
  readonly isRepeatable = true;
  readonly [keyed]: boolean;
  readonly copyOf = (topic: string): string => `the index of ${topic}`;
  readonly #context: SinkContext<SearchConfig>;
  readonly #client: SearchClient;
  /** The mappings of the indexes, by topic. */
  readonly #mappings = new Map<string, Mapping>();
  readonly #unavailable: UnavailableValues;
  readonly #origins: IndexOrigins | undefined;
  readonly #fractions: Fractions;
  #outdated = 0;

  constructor(context: SinkContext<SearchConfig>) {
    this.#context = context;
    this.#client = new SearchClient(context.config, context.signal);
    this.#unavailable = new UnavailableValues(context);
    const { config, log, warnings } = context;
    this.#fractions = new Fractions(this.#client, warnings);
    this[keyed] = config['behavior.on.null.values'] === 'delete' && !config['key.ignore'];
    const usesOffsets =
      config['write.method'] === 'insert' || config['key.ignore'] || config['topic.key.ignore'].length > 0;
    this.#origins = usesOffsets && config['external.version.enable'] ? new IndexOrigins(this.#client, log) : undefined;
  }

  open(partitions: readonly AssignedPartition[]): void {
    this.#origins?.open(partitions);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    const actions: Action[] = [];
    const invalid = new Map<SinkRecord, DataError>();
    let part = 0;
    for (const [index, record] of records.entries()) {
      part = records[index - 1]?.origin === record.origin ? part + 1 : 0;
      try {
        const mapping = this.#usesSchema(record)
          ? (this.#mappings.get(record.topic) ?? (await this.#prepareIndex(record)))
          : undefined;
        const action = actionOf(record, part, this.#context.config, this.#unavailable, mapping);
        if (action !== undefined) actions.push(action);
        if (record.value instanceof Uint8Array && !isUtf8(record.value))
          this.#reportGap('replaced', 'bytes that are not UTF-8 were replaced in a document', record);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        invalid.set(record, error);
      }
    }
    await this.#origins?.check(actions, false);
    const refusals = await this.#client.bulk(actions);
    await this.#origins?.check(actions, true);
    await this.#fractions.check(actions);
    // Reporting can fail the task, so the valid records are written first.
    for (const refusal of refusals) this.#report(refusal);
    for (const [record, error] of invalid) this.#context.errors.report(record, error);
  }

  stop(): void {
    this.#client.close();
  }

  #usesSchema({ topic, value, valueSchema }: SinkRecord): boolean {
    const { config } = this.#context;
    return (
      value !== null &&
      valueSchema?.type === 'struct' &&
      !config['schema.ignore'] &&
      !config['topic.schema.ignore'].includes(topic)
    );
  }

  async #prepareIndex(record: SinkRecord): Promise<Mapping> {
    const { config, log } = this.#context;
    const index = indexOf(record, config);
    const { mapping, reason } = await this.#client.prepare(index, mappingOf(record.valueSchema!) ?? {});
    if (reason !== undefined) log.warn({ index, reason }, 'the mapping was not set, so the server infers it');
    if (this.#mappings.size === indexesMax) this.#mappings.clear();
    this.#mappings.set(record.topic, mapping);
    return mapping;
  }

  #report({ action: { index, record }, kind, reason }: Refusal): void {
    const { config, errors, log } = this.#context;
    const { topic, partition, offset } = record.origin;
    const fields = { index, topic, partition, offset, reason };
    if (kind === 'incomplete') this.#unavailable.warnOfMissing(record);
    else if (kind === 'outdated') {
      this.#context.gauge('outdated_records', ++this.#outdated);
      if (!Number.isInteger(Math.log10(this.#outdated))) return;
      const advice = 'this is normal after a retry; if keys have changed partitions, set external.version.enable=false';
      log.warn({ ...fields, count: this.#outdated }, `skipped records that are older than their documents: ${advice}`);
    } else if (config['behavior.on.malformed.documents'] === 'fail') {
      errors.report(record, new DataError(`the index ${index} refuses the document: ${reason}`));
    } else {
      log.warn(fields, 'skipped a document that the server refuses');
      if (config['behavior.on.malformed.documents'] === 'warn')
        this.#reportGap(
          'refused',
          "the server has refused a document, for a reason that the worker's log names",
          record,
        );
    }
  }

  #reportGap(id: string, message: string, { origin: { topic, partition, offset } }: SinkRecord): void {
    this.#context.warnings?.reportGap({ id, message, place: `offset ${offset} of ${topic}-${partition}` });
  }
}
