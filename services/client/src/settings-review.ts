import { type ClientKind, defineConfig, ProblemCollector, unknownKeyError, withKafkaNames } from '@naru/config';
import { readerOf } from './config.ts';
import type { ClientLogger } from './logger.ts';
import { settingsOfSaslOption } from './sasl-option.ts';
import { settingsOfSslOption } from './ssl-option.ts';
import { sortSettings } from './unsupported-settings.ts';

type Input = Readonly<Record<string, unknown>>;

/** Without these settings, a tool could connect or write with less protection than its user has requested. */
const protecting = /^(security\.|ssl\.|sasl\.|acks$|enable\.idempotence$|transactional\.id$|isolation\.level$)/;

const serdeKey = /^(key|value)\.(de)?serializer$/;

/** Replaces the options `ssl` and `sasl` by settings. The parser of the settings reports invalid options. */
function keysOf(input: Input): Input {
  const settings = withKafkaNames(input);
  const { ssl: _ssl, sasl: _sasl, ...others } = settings;
  return new ProblemCollector().attempt(() => settingsOfSslOption(settingsOfSaslOption(settings))) ?? others;
}

/** Logs the settings that a `Client` and its parts ignore. Each setting is logged once. */
export class SettingsReview {
  readonly #logger: ClientLogger;
  readonly #logged = new Set<string>();

  constructor(logger: ClientLogger) {
    this.#logger = logger;
  }

  /** Logs the settings without effect. `inherited` has the client's settings, on which their effect can depend. */
  log(kind: ClientKind | undefined, settings: Input, inherited: Input = {}): void {
    const keys = keysOf({ ...inherited, ...settings });
    const reader = readerOf(kind);
    const { supported, withoutEffect } = sortSettings(keys, reader, new ProblemCollector());
    this.#withoutEffect(withoutEffect);
    const { remarks } = defineConfig(reader.own).check(supported);
    for (const remark of remarks) this.#remark(remark);
  }

  /**
   * Returns the settings that a command-line tool uses. Like Kafka's tools, it continues after a misspelled key, and
   * handles records as bytes whichever serializers the file names.
   */
  forTool<T extends object>(kind: ClientKind | undefined, settings: T): T {
    const { misspelled } = sortSettings(keysOf(settings as Input), readerOf(kind), new ProblemCollector());
    const ignored = [...misspelled].filter(([, meant]) => !protecting.test(meant ?? ''));
    for (const [key, meant] of ignored) this.#remark(`ignored ${unknownKeyError(key, meant).message}`);
    const serdes = Object.keys(settings).filter((key) => serdeKey.test(key));
    this.#withoutEffect(serdes.filter((key) => Object.hasOwn(readerOf(kind).own, key)));
    const omitted = new Set([...ignored.map(([key]) => key), ...serdes]);
    return Object.fromEntries(Object.entries(settings).filter(([key]) => !omitted.has(key))) as T;
  }

  /**
   * Leaves out the Java classes in `partition.assignment.strategy` that are not available, if other assignors remain.
   */
  availableAssignors(names: readonly string[], custom: readonly { readonly name: string }[] = []): readonly string[] {
    const ofKafka = /^org\.apache\.kafka\.clients\.consumer\.(Range|RoundRobin|Sticky|CooperativeSticky)Assignor$/;
    const isUnsupported = (item: string): boolean =>
      item.includes('.') && !ofKafka.test(item) && !custom.some(({ name }) => name === item);
    const key = 'partition.assignment.strategy';
    const { values, remarks } = defineConfig({ [key]: { type: 'list', isUnsupported, doc: '' } }).check({
      [key]: names,
    });
    for (const remark of remarks) this.#remark(remark);
    return values[key] ?? names;
  }

  #withoutEffect(names: readonly string[]): void {
    const settings = names.filter((name) => this.#isNew(name));
    if (settings.length > 0) this.#logger.warn({ settings }, 'these settings have no effect');
  }

  #remark(text: string): void {
    if (this.#isNew(text)) this.#logger.warn({}, text);
  }

  #isNew(subject: string): boolean {
    return !this.#logged.has(subject) && this.#logged.add(subject).has(subject);
  }
}
