import type { NewTopic } from '@naru/client';
import type { SinkConnector, SourceConnector } from '../api/connector.ts';
import type { ConverterPlugin } from '../api/converter.ts';
import type { PluginConfig, Properties } from '../api/plugin.ts';
import type { PredicatePlugin, TransformPlugin } from '../api/transform.ts';
import type { Environment } from '../worker/environment.ts';
import { type ClientSettings, readClients } from './clients.ts';
import {
  commonSettings,
  type ErrorConfig,
  errorSettings,
  predicateSettings,
  type SinkConfig,
  type SourceConfig,
  sourceSettings,
  transformSettings,
} from './connector-settings.ts';
import { Form, type Section, withoutPrefix } from './form.ts';
import type { PluginKind, PluginOfKind, Plugins } from './plugins.ts';
import { messageOf, Secrets } from './secrets.ts';
import { isTopicName, readSinkTopics, readTopicCreation, topicNameProblem } from './topic-settings.ts';

export type Part = 'key' | 'value' | 'header';

/** A plugin with its settings. `name` is the plugin as the configuration names it. */
export interface Configured<Plugin> extends Section {
  readonly name: string;
  readonly plugin: Plugin;
}

export interface TransformStep extends Configured<TransformPlugin> {
  readonly predicate: Configured<PredicatePlugin> | undefined;
  readonly negate: boolean;
}

interface CommonPlan extends Section {
  readonly common: PluginConfig<typeof commonSettings>;
  readonly errors: ErrorConfig;
  readonly converters: Readonly<Record<Part, Configured<ConverterPlugin>>>;
  readonly transforms: readonly TransformStep[];
  readonly clients: ClientSettings;
  /** The keys that nothing reads. */
  readonly ignored: readonly string[];
}

export interface SinkPlan extends CommonPlan {
  readonly type: 'sink';
  readonly connector: SinkConnector;
  readonly sink: SinkConfig;
  readonly subscription: readonly string[] | RegExp;
}

export interface SourcePlan extends CommonPlan {
  readonly type: 'source';
  readonly connector: SourceConnector;
  readonly source: SourceConfig;
  readonly newTopic: (name: string) => NewTopic;
}

/** A connector's configuration, parsed and with its plugins loaded. */
export type Plan = SinkPlan | SourcePlan;

/** Parses a configuration. The plan is undefined without a connector, and complete if the form is valid. */
export async function readPlan(
  written: Properties,
  environment: Environment,
): Promise<{ form: Form; plan: Plan | undefined }> {
  const { plugins } = environment;
  const form = new Form(written, environment.references, new Secrets(environment.secrets));
  const common = form.read('Common', '', { config: commonSettings }).config;
  const connector = await load(form, plugins, 'connector', 'connector.class', common['connector.class']);
  form.addDefaults(connector?.defaults ?? {});
  const shared = {
    common,
    errors: form.read('Error Handling', '', { config: errorSettings }).config,
    converters: await readConverters(form, environment),
    transforms: await readTransforms(form, plugins, common),
    clients: readClients(form, environment, 'override.'),
  };

  if (connector === undefined) return { form, plan: undefined };
  if (connector.type === 'sink') {
    const { config: sink, subscription } = readSinkTopics(form);
    const own = form.read('Connector', '', connector);
    const ignored = form.ignoredKeys();
    return { form, plan: { ...shared, ...own, type: 'sink', connector, sink, subscription, ignored } };
  }
  const unsupported = { 'offsets.storage.topic': "all connectors store their offsets in the worker's topic or file" };
  const source = form.read('Common', '', { config: sourceSettings, unsupported }).config;
  if (source.topic && !isTopicName(source.topic) && common.transforms.length === 0) {
    form.reject('topic', topicNameProblem(source.topic));
  }
  const newTopic = readTopicCreation(form, source['topic.creation.groups']);
  const own = form.read('Connector', '', connector);
  const clients = { ...shared.clients, producer: { ...connector.producerDefaults, ...shared.clients.producer } };
  const ignored = form.ignoredKeys();
  const plan = { ...shared, ...own, type: 'source', clients, connector, source, newTopic, ignored } as const;
  checkExactlyOnce(form, plan, environment);
  return { form, plan };
}

/** A connector that does not name a converter uses the worker's, and may change single settings of it. */
export async function readConverters(form: Form, environment: Environment): Promise<CommonPlan['converters']> {
  const read = async (part: Part): Promise<Configured<ConverterPlugin>> => {
    const key = `${part}.converter` as const;
    const own = form.properties[key]?.trim();
    const name = own || environment.settings[key];
    const inherited = own ? {} : withoutPrefix(environment.properties, `${key}.`);
    const plugin = await load(form, environment.plugins, 'converter', key, name);
    if (plugin === undefined) form.accept(`${key}.`);
    const section = form.read(`Converters: ${part}`, `${key}.`, plugin ?? { config: {} }, inherited);
    return { ...section, name, plugin: plugin as ConverterPlugin };
  };
  return { key: await read('key'), value: await read('value'), header: await read('header') };
}

/** Whether the transform of this name masks or removes parts of records, which may be secret. */
export function hidesData(transform: string): boolean {
  return /MaskField|ReplaceField|DropHeaders|\bDrop\b/.test(transform);
}

async function readTransforms(form: Form, plugins: Plugins, common: CommonPlan['common']): Promise<TransformStep[]> {
  const read = async <Kind extends 'transform' | 'predicate'>(kind: Kind, alias: string) => {
    const prefix = `${kind}s.${alias}.`;
    const group = `${kind === 'transform' ? 'Transforms' : 'Predicates'}: ${alias}`;
    const config = (kind === 'transform' ? transformSettings : predicateSettings) as typeof transformSettings;
    const { type: name, predicate, negate } = form.read(group, prefix, { config }).config;
    const plugin = await load(form, plugins, kind, `${prefix}type`, name);
    if (plugin === undefined) form.accept(prefix);
    const section = form.read(group, prefix, plugin ?? { config: {} });
    return { ...section, name, plugin: plugin as PluginOfKind[Kind], predicate, negate };
  };
  for (const key of ['transforms', 'predicates'] as const) {
    const repeated = common[key].find((alias, index) => common[key].indexOf(alias) < index);
    if (repeated !== undefined) form.reject(key, `'${key}' lists '${repeated}' twice: give each entry its own alias`);
  }
  for (const [key, name] of Object.entries(form.properties)) {
    const alias = /^transforms\.(.+)\.type$/.exec(key)?.[1];
    if (alias !== undefined && hidesData(name) && !common.transforms.includes(alias))
      form.reject(key, `the transform would hide nothing: add '${alias}' to 'transforms', or remove its settings`);
  }
  const predicates = new Map<string, Configured<PredicatePlugin>>();
  for (const alias of common.predicates) predicates.set(alias, await read('predicate', alias));
  const steps: TransformStep[] = [];
  for (const alias of common.transforms) {
    const step = await read('transform', alias);
    const predicate = predicates.get(step.predicate);
    if (step.predicate !== '' && predicate === undefined) {
      form.reject(`transforms.${alias}.predicate`, `'${step.predicate}' is not listed in 'predicates': add it there`);
    } else if (step.negate && predicate === undefined) {
      form.reject(`transforms.${alias}.negate`, `there is nothing to negate: set 'transforms.${alias}.predicate'`);
    }
    steps.push({ ...step, predicate });
  }
  return steps;
}

async function load<Kind extends PluginKind>(
  form: Form,
  plugins: Plugins,
  kind: Kind,
  key: string,
  name: string,
): Promise<PluginOfKind[Kind] | undefined> {
  if (form.isInvalid(key)) return undefined;
  try {
    return await plugins.load(kind, name);
  } catch (error) {
    form.reject(key, messageOf(error));
    return undefined;
  }
}

function checkExactlyOnce(form: Form, { connector, config, source }: SourcePlan, { settings }: Environment): void {
  if (source['transaction.boundary'] === 'connector' && !connector.definesTransactions) {
    form.reject('transaction.boundary', 'the connector does not define transactions: use poll or interval');
  }
  if (source['exactly.once.support'] !== 'required') return;
  if (settings['exactly.once.source.support'] !== 'enabled') {
    form.reject('exactly.once.support', 'set exactly.once.source.support=enabled on distributed workers');
  } else if (
    !Object.keys(connector.config).some((key) => form.isInvalid(key)) &&
    !connector.supportsExactlyOnce?.(config)
  ) {
    form.reject('exactly.once.support', 'the connector cannot provide exactly-once delivery with this configuration');
  }
}
