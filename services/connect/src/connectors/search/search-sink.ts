import { type AssignedPartition, type SinkConnector, type SinkContext, sink } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import { type KeyedTask, keyed } from '../../api/keyed-sink.ts';
import type { SinkRecord } from '../../api/record.ts';
import { lossHandler } from '../../data/loss.ts';
import { UnavailableValues } from '../unavailable-values.ts';
import { type Action, actionOf, type DocumentScope, indexOf } from './documents.ts';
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
  readonly #scope: DocumentScope;
  readonly #origins: IndexOrigins | undefined;
  readonly #fractions: Fractions;
  #outdated = 0;

  constructor(context: SinkContext<SearchConfig>) {
    this.#context = context;
    this.#client = new SearchClient(context.config, context.signal);
    const { config } = context;
    const onLoss = lossHandler(config['lossy.conversions']);
    this.#scope = { config, unavailable: new UnavailableValues(context), onLoss };
    this.#fractions = new Fractions(this.#client);
    this[keyed] = config['behavior.on.null.values'] === 'delete' && !config['key.ignore'];
    const usesOffsets =
      config['write.method'] === 'insert' || config['key.ignore'] || config['topic.key.ignore'].length > 0;
    this.#origins =
      usesOffsets && config['external.version.enable'] ? new IndexOrigins(this.#client, context) : undefined;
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
        const mapping =
          record.value !== null && record.valueSchema?.type === 'struct'
            ? (this.#mappings.get(record.topic) ?? (await this.#prepareIndex(record)))
            : undefined;
        const action = actionOf(record, part, this.#scope, mapping);
        if (action !== undefined) actions.push(action);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        invalid.set(record, error);
      }
    }
    await this.#origins?.check(actions, false);
    const fitting = await this.#withoutFractions(actions, false, invalid);
    const refusals = await this.#client.bulk(fitting);
    await this.#origins?.check(fitting, true);
    await this.#origins?.checkOutdated(refusals, fitting);
    await this.#withoutFractions(fitting, true, invalid);
    // Reporting can fail the task, so the valid records are written first.
    for (const refusal of refusals) if (!invalid.has(refusal.action.record)) this.#report(refusal);
    for (const [record, error] of invalid) this.#context.errors.report(record, error);
  }

  stop(): void {
    this.#client.close();
  }

  /** Moves the actions that have a fraction for an integer field to `invalid`, unless that loss is allowed. */
  async #withoutFractions(
    actions: readonly Action[],
    areWritten: boolean,
    invalid: Map<SinkRecord, DataError>,
  ): Promise<readonly Action[]> {
    if (this.#context.config['lossy.conversions'] === 'allow') return actions;
    const found = await this.#fractions.find(actions, areWritten);
    for (const [{ record, index }, path] of found) {
      const fix = 'map it as a double in a new index, or accept that with lossy.conversions=allow';
      const problem = `searches would ignore the fraction in the integer field ${path} of the index ${index}`;
      invalid.set(record, new DataError(`${problem}: ${fix}`));
    }
    return actions.filter((action) => !found.has(action));
  }

  async #prepareIndex(record: SinkRecord): Promise<Mapping> {
    const { config, log } = this.#context;
    const index = indexOf(record, config);
    const { mapping, reason } =
      config['schema.ignore'] || config['topic.schema.ignore'].includes(record.topic)
        ? { mapping: (await this.#client.mappingsOf(index))[0] ?? {}, reason: undefined }
        : await this.#client.prepare(index, mappingOf(record.valueSchema!) ?? {});
    if (reason !== undefined) log.warn({ index, reason }, 'the mapping was not set, so the server infers it');
    if (this.#mappings.size === indexesMax) this.#mappings.clear();
    this.#mappings.set(record.topic, mapping);
    return mapping;
  }

  #report({ action: { index, record }, kind, reason }: Refusal): void {
    const { config, errors, log } = this.#context;
    const { topic, partition, offset } = record.origin;
    const fields = { index, topic, partition, offset, reason };
    if (kind === 'incomplete') this.#scope.unavailable.warnOfMissing(record);
    else if (kind === 'outdated') {
      this.#context.gauge('outdated_records', ++this.#outdated);
      if (!Number.isInteger(Math.log10(this.#outdated))) return;
      const advice = 'this is normal after a retry; if topics share keys, set external.version.enable=false';
      log.warn({ ...fields, count: this.#outdated }, `skipped records that are older than their documents: ${advice}`);
    } else if (config['behavior.on.malformed.documents'] === 'fail') {
      errors.report(record, new DataError(`the index ${index} refuses the document: ${reason}`));
    } else {
      log.warn(fields, 'skipped a document that the server refuses');
      if (config['behavior.on.malformed.documents'] === 'warn')
        this.#context.warnings?.reportGap({
          id: 'refused',
          message: "the server has refused a document, for a reason that the worker's log names",
          place: `offset ${offset} of ${topic}-${partition}`,
        });
    }
  }
}
