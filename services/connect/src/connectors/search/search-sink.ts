import { type SinkConnector, type SinkContext, type SinkTask, sink } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import { type Action, actionOf, mappingOf } from './documents.ts';
import { type Refusal, SearchClient } from './search-client.ts';
import { type SearchConfig, searchSettings } from './settings.ts';

/** Writes each record as a document to the index that has the name of its topic. */
export const SearchSink: SinkConnector = sink({
  config: searchSettings,
  unsupported: {
    'data.stream.': 'data streams are not supported, so write to an index or an alias',
    'external.version.header': 'the version of a document is the offset of its record',
    'index.write.method': 'use write.method',
    'kerberos.': 'use basic authentication, an API key or a client certificate',
    'proxy.': 'the connector connects directly, so set connection.url to a reverse proxy',
    'topic.index.map': 'rename the topic with the transform RegexRouter',
    'topic.to.external.resource.mapping': 'rename the topic with the transform RegexRouter',
  },
  validate({ 'connection.url': urls, 'elastic.security.protocol': protocol }) {
    const schemes = protocol === 'SSL' ? ['https'] : ['http', 'https'];
    const isValid = (url: string): boolean =>
      URL.canParse(url) && schemes.some((scheme) => url.startsWith(`${scheme}://`)) && !/[@?#]/.test(url);
    if (urls.length > 0 && urls.every(isValid)) return {};
    return { 'connection.url': `connection.url must list ${schemes.join(' or ')} URLs without credentials` };
  },
  start: (context) => new SearchTask(context),
});

/** A transform that routes by time creates new indexes without end. */
const preparedMax = 10_000;

class SearchTask implements SinkTask {
  readonly #context: SinkContext<SearchConfig>;
  readonly #client: SearchClient;
  readonly #prepared = new Set<string>();
  #outdated = 0;

  constructor(context: SinkContext<SearchConfig>) {
    this.#context = context;
    this.#client = new SearchClient(context.config, context.signal);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    const actions: Action[] = [];
    const invalid = new Map<SinkRecord, DataError>();
    let part = 0;
    for (const [index, record] of records.entries()) {
      part = records[index - 1]?.origin === record.origin ? part + 1 : 0;
      try {
        const action = actionOf(record, part, this.#context.config);
        if (action !== undefined) actions.push(action);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        invalid.set(record, error);
      }
    }
    await this.#prepareIndexes(actions);
    // Reporting can fail the task, so the valid records are written first.
    for (const refusal of await this.#client.bulk(actions)) this.#report(refusal);
    for (const [record, error] of invalid) this.#context.errors.report(record, error);
  }

  stop(): void {
    this.#client.close();
  }

  async #prepareIndexes(actions: readonly Action[]): Promise<void> {
    const { config, log } = this.#context;
    for (const { index, record } of actions) {
      if (record.valueSchema?.type !== 'struct' || this.#prepared.has(index)) continue;
      if (config['schema.ignore'] || config['topic.schema.ignore'].includes(record.topic)) continue;
      const reason = await this.#client.prepare(index, mappingOf(record.valueSchema));
      if (reason !== undefined) log.warn({ index, reason }, 'the mapping was not set, so the server infers it');
      if (this.#prepared.size === preparedMax) this.#prepared.clear();
      this.#prepared.add(index);
    }
  }

  #report({ action: { index, record }, isOutdated, reason }: Refusal): void {
    const { config, errors, log } = this.#context;
    const { topic, partition, offset } = record.origin;
    const fields = { index, topic, partition, offset, reason };
    if (isOutdated) {
      this.#context.gauge('outdated_records', ++this.#outdated);
      if (!Number.isInteger(Math.log10(this.#outdated))) return;
      const advice = 'this is normal after a retry; if keys have changed partitions, set external.version.enable=false';
      log.warn({ ...fields, count: this.#outdated }, `skipped records that are older than their documents: ${advice}`);
    } else if (config['behavior.on.malformed.documents'] === 'fail') {
      errors.report(record, new DataError(`the index ${index} refuses the document: ${reason}`));
    } else log.warn(fields, 'skipped a document that the server refuses');
  }
}
