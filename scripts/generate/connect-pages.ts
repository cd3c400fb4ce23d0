import { isDeepStrictEqual } from 'node:util';
import type { Settings } from '@naru/config';
import { httpsPrefix, httpsSettings } from '@naru/http';
import { registryClientSettings, serializerSettings } from '@naru/schema-registry/codecs';
import type { BuiltIn, Configurable, PluginSettings } from '../../services/connect/src/api/plugin.ts';
import { builtInConnectors } from '../../services/connect/src/connectors/built-in.ts';
import { builtInConverters } from '../../services/connect/src/converters/built-in.ts';
import * as withRegistry from '../../services/connect/src/converters/registry/converter.ts';
import * as common from '../../services/connect/src/plugins/connector-settings.ts';
import { workerSettings } from '../../services/connect/src/process/worker-config.ts';
import { builtInPredicates, builtInTransforms } from '../../services/connect/src/transforms/built-in.ts';
import { registrySettings } from '../../services/schema-registry/src/server/settings.ts';
import { connectTypesPage } from './connect-types-page.ts';
import { markdownTable } from './markdown-table.ts';
import { withCode } from './setting-text.ts';
import { page, table } from './settings-pages.ts';

/** Fewer shared settings are quicker to read again than to look up. */
const sharedSettingsMin = 3;

/** The pages that list the settings of Connect and of the schema registry, by their path. */
export async function connectPages(): Promise<ReadonlyMap<string, string>> {
  return new Map([
    ['docs/reference/connect-settings.md', workerPage()],
    ['docs/reference/connect-types.md', connectTypesPage()],
    ['docs/reference/connector-settings.md', await connectorPage()],
    ['docs/reference/converter-settings.md', await converterPage()],
    ['docs/reference/transform-settings.md', await transformPage()],
    ['docs/reference/schema-registry-settings.md', registryPage()],
  ]);
}

function workerPage(): string {
  return page(
    'Connect worker settings',
    `Set these in the properties file of a [worker](../connect/workers.md), together with the
[client settings](client-settings.md#all-clients) for its connection to the brokers.`,
    'services/connect/src/process/worker-config.ts',
    table(workerSettings),
    section('HTTPS', { config: prefixed(httpsPrefix, httpsSettings) }),
  );
}

async function connectorPage(): Promise<string> {
  return page(
    'Connector settings',
    'A [connector](../connect/overview.md) has the settings of all connectors, those of sinks or sources, and its own.',
    'services/connect/src/connectors',
    section('All connectors', { config: { ...common.commonSettings, ...common.errorSettings } }),
    section('Sinks', { config: common.sinkSettings }),
    section('Sources', {
      config: { ...common.sourceSettings, ...prefixed('topic.creation.ALIAS.', common.topicGroupSettings) },
    }),
    ...(await pluginSections(builtInConnectors)),
  );
}

async function converterPage(): Promise<string> {
  const shared = { config: withRegistry.registrySettings, unsupported: withRegistry.unsupportedByAll };
  return page(
    'Converter settings',
    `The settings of a [converter](../connect/converters.md) follow the prefix \`key.converter.\`, \`value.converter.\` or
\`header.converter.\`.`,
    'services/connect/src/converters',
    section(
      'With a schema registry',
      without(shared, { config: { ...registryClientSettings, ...serializerSettings } }),
      `\`AvroConverter\`, \`ProtobufConverter\` and \`JsonSchemaConverter\` have these settings besides their own, and those of
the registry's [clients](schema-registry-settings.md#clients) and [serializers](schema-registry-settings.md#serializers).
\`schema.registry.url\` is required.`,
    ),
    ...(await pluginSections(builtInConverters, shared)),
  );
}

async function transformPage(): Promise<string> {
  const transforms = builtInTransforms.filter(({ name }) => !name.endsWith('$Key'));
  return page(
    'Transform and predicate settings',
    `The settings of a [transform](../connect/transforms.md) follow the prefix \`transforms.ALIAS.\`, and those of a predicate
follow \`predicates.ALIAS.\`. Each name that ends with \`$Value\` has a variant with \`$Key\` and the same settings.`,
    'services/connect/src/transforms',
    section('All transforms', { config: common.transformSettings }),
    ...(await pluginSections(transforms)),
    section('All predicates', { config: common.predicateSettings }),
    ...(await pluginSections(builtInPredicates)),
  );
}

function registryPage(): string {
  return page(
    'Schema registry settings',
    `These are the settings of the [server](../connect/schema-registry.md), and of the [serdes](../connect/schema-serdes.md)
and [converters](../connect/converters.md) that use it.`,
    'services/schema-registry/src',
    section(
      'Server',
      { config: registrySettings },
      'The [settings of HTTPS](connect-settings.md#https) are those of a Connect worker.',
    ),
    section('Clients', { config: registryClientSettings }),
    section('Serializers', { config: serializerSettings }),
  );
}

async function pluginSections(
  plugins: readonly BuiltIn<Configurable>[],
  shared: Configurable = { config: {} },
): Promise<string[]> {
  const listed = new Map<string, Configurable>();
  const sections: string[] = [];
  for (const { name, aliases, load } of plugins) {
    const title = name.replace('$Value', '');
    let plugin = without(await load(), shared);
    const sentences = [`Names: ${codeList([name, ...aliases])}.`];
    for (const [otherTitle, other] of listed) {
      const same = Object.entries(plugin.config).filter(
        ([each, setting]) => !setting.required && isDeepStrictEqual(setting, other.config[each]),
      );
      if (same.length < sharedSettingsMin) continue;
      const names = same.map(([each]) => each);
      sentences.push(
        `It shares these settings with [${otherTitle}](#${otherTitle.toLowerCase()}): ${codeList(names)}.`,
      );
      plugin = without(plugin, { config: Object.fromEntries(same) });
    }
    listed.set(title, plugin);
    sections.push(section(title, plugin, sentences.join('\n')));
  }
  return sections;
}

function section(title: string, plugin: Configurable, introduction = ''): string {
  const { config, prefixes = [], unsupported = {}, renamed = {} } = plugin;
  const undocumented = Object.keys(config).find((name) => !config[name]!.doc);
  if (undocumented !== undefined) throw new Error(`the setting ${undocumented} of ${title} needs a doc`);
  const byReason = Map.groupBy(Object.keys(unsupported), (name) => unsupported[name]!);
  const refused = Array.from(byReason, ([reason, names]) => [codeList(names), withCode(reason)]);
  const synonyms = Object.entries(renamed).map((names) => names.map((name) => codeList([name])));
  const parts = [
    `## ${title}`,
    introduction,
    Object.keys(config).length > 0 &&
      table(config as Settings, (name) => (config[name]!.required ? ' (required)' : '')),
    prefixes.length > 0 && `It also reads ${codeList(prefixes)}.`,
    synonyms.length > 0 && markdownTable(['other name', 'setting'], synonyms),
    refused.length > 0 && markdownTable(['not supported', 'reason'], refused),
  ];
  return parts.filter(Boolean).join('\n\n');
}

/** A name that ends with a dot is a prefix. */
function codeList(names: readonly string[]): string {
  return names.map((name) => `\`${name.replace(/\.$/, '.*')}\``).join(', ');
}

function prefixed(prefix: string, settings: PluginSettings): PluginSettings {
  return Object.fromEntries(Object.entries(settings).map(([name, setting]) => [prefix + name, setting]));
}

/** Leaves out the settings that another section lists. */
function without(plugin: Configurable, listed: Configurable): Configurable {
  const others = <T>(
    all: Readonly<Record<string, T>> = {},
    known: Readonly<Record<string, T>> = {},
  ): Record<string, T> => Object.fromEntries(Object.entries(all).filter(([name, value]) => known[name] !== value));
  return {
    ...plugin,
    config: others(plugin.config, listed.config),
    unsupported: others(plugin.unsupported, listed.unsupported),
  };
}
