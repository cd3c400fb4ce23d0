import { keyFormats, type RecordPage, type RecordView, valueFormats, wholeBytesMax } from '../api/records.ts';
import type { ApiRequest } from '../api-route.ts';
import type { Registry } from '../formats/registry.ts';
import type { Budget } from './budget.ts';
import { withoutSecrets } from './connector-records.ts';
import { recordView, sizeOf } from './content.ts';
import { type LogRecord, type Message, MessageDecoder } from './message.ts';
import { filterOf, type RecordFilter, whyUndecoded } from './record-filter.ts';

/** Which records a request wants, and in which form. The constructor fails with status 400 for invalid parameters. */
export class Selection {
  readonly includesUncommitted: boolean;
  readonly filter: RecordFilter | undefined;
  undecoded: RecordPage['undecoded'] = null;
  readonly #decoder: MessageDecoder;
  readonly #bytesMax: number;
  readonly #hasFields: boolean;

  constructor(request: ApiRequest, registry: Registry, defaultBytes: number) {
    const { query } = request;
    const formats = { key: query.oneOf('keyFormat', keyFormats), value: query.oneOf('valueFormat', valueFormats) };
    this.includesUncommitted = query.flag('uncommitted');
    this.filter = filterOf(query);
    this.#decoder = new MessageDecoder(request, registry, formats);
    this.#bytesMax = query.count('bytes', { default: defaultBytes, min: 1, max: wholeBytesMax });
    this.#hasFields = query.text('where') !== '';
  }

  select(record: LogRecord, budget: Budget): RecordView | undefined | Promise<RecordView | undefined> {
    if (!this.includesUncommitted && record.transaction?.outcome === 'aborted') return undefined;
    const message = this.#decoder.decode(withoutSecrets(record));
    return message instanceof Promise ? message.then((one) => this.#match(one, budget)) : this.#match(message, budget);
  }

  #match(message: Message, budget: Budget): RecordView | undefined {
    if (message.record.error === undefined && this.filter?.(message) === false) {
      const reason = whyUndecoded(message, this.#hasFields);
      if (reason !== undefined) this.undecoded = { reason, ...this.undecoded, count: (this.undecoded?.count ?? 0) + 1 };
      return undefined;
    }
    const view = recordView(message, this.#decoder.formats, this.#bytesMax);
    budget.keptBytes += sizeOf(view);
    return view;
  }
}
