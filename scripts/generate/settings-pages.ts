import type { Setting, Settings } from '@naru/config';
import { brokerConfigDefinition } from '../../services/broker/src/config/broker-config.ts';
import { dynamicConfigDefinition } from '../../services/broker/src/config/dynamic-config.ts';
import { logConfigDefinition } from '../../services/broker/src/log/log-config.ts';
import { groupConfigDefinition } from '../../services/broker/src/requests/admin/group-configs.ts';
import { clientSettings } from '../../services/client/src/config.ts';
import { coordinatorConfigDefinition } from '../../services/coordinator/src/coordinator-config.ts';
import { markdownTable } from './markdown-table.ts';
import { defaultOf, valuesOf, withCode } from './setting-text.ts';

/** The pages that list all settings of a kind, by their path. */
export function settingsPages(): ReadonlyMap<string, string> {
  return new Map([
    ['docs/reference/broker-settings.md', brokerSettings()],
    ['docs/reference/topic-settings.md', topicSettings()],
    ['docs/reference/group-settings.md', groupSettings()],
    ['docs/reference/coordinator-settings.md', coordinatorSettings()],
    ['docs/reference/client-settings.md', clientSettingsPage()],
  ]);
}

/** Maps the first setting of each section to its heading. The sections follow the order of the definition. */
const brokerSections: Readonly<Record<string, string>> = {
  'broker.id': 'Identity and addresses',
  'coordinator.connect': 'Coordinators',
  'node.dir': 'Storage',
  'log.cleaner.enable': 'Compaction',
  'num.partitions': 'Defaults of topics',
  'replica.lag.time.max.ms': 'Replication',
  'group.initial.rebalance.delay.ms': 'Consumer groups',
  'queued.max.request.bytes': 'Requests and connections',
  'controlled.shutdown.enable': 'Shutdown, leadership and log messages',
};

function brokerSettings(): string {
  const { settings } = brokerConfigDefinition;
  return page(
    'Broker settings',
    `Set broker settings in the properties file or as flags (\`naru broker --broker.id=1\`).
[Configuration](../operations/configuration.md) describes the file, and how other Kafka settings are handled.`,
    'services/broker/src/config/broker-config.ts',
    `A setting marked with ⟳ can be [changed without a restart](../operations/configuration.md#settings-of-running-brokers).`,
    ...sections(settings, brokerSections).flatMap(([heading, part]) => [
      `## ${heading}`,
      table(part, (name) => (isDynamic(name) ? ' ⟳' : '')),
    ]),
  );
}

/**
 * Whether the setting can be changed without a restart. Some settings are not static but reject every value, including
 * their default.
 */
function isDynamic(name: string): boolean {
  const setting = dynamicConfigDefinition.settingOf(name);
  if (setting === undefined || setting.isStatic) return false;
  return setting.refuse?.(setting.default as never) === undefined;
}

function sections(settings: Settings, headings: Readonly<Record<string, string>>): [string, Settings][] {
  const parts: [string, Record<string, Setting>][] = [];
  for (const [name, setting] of Object.entries(settings)) {
    const heading = headings[name];
    if (heading !== undefined) parts.push([heading, {}]);
    const [, part] = parts.at(-1) ?? [];
    if (part === undefined) throw new Error(`${name} is in no section: add it to scripts/generate/settings-pages.ts`);
    part[name] = setting;
  }
  if (parts.length !== Object.keys(headings).length)
    throw new Error('the first setting of a section does not exist: correct scripts/generate/settings-pages.ts');
  return parts;
}

function topicSettings(): string {
  const all = Object.entries(logConfigDefinition.settings as Settings);
  const effective = all.filter(([, { withoutEffect, isOutdated }]) => withoutEffect === undefined && !isOutdated);
  const others = all.filter(([, { withoutEffect }]) => withoutEffect !== undefined);
  return page(
    'Topic settings',
    `\`kafka-topics.sh --create --config NAME=VALUE\` configures a new topic, and \`kafka-configs.sh\`
[changes the settings](../operations/configuration.md#settings-of-topics) of an existing topic. The defaults below apply
unless the [broker settings](broker-settings.md#defaults-of-topics) override them.`,
    'services/broker/src/log/log-config.ts',
    `\`flush.before.ack\` and \`check.records\` exist only in Naru. \`message.timestamp.difference.max.ms\`, the former name
of the two timestamp limits, is also accepted.`,
    table(Object.fromEntries(effective)),
    `## Without effect

These Kafka settings have no effect. They are validated, stored and returned, because tools write them and read them
back. A broker logs one warning for each of these settings that is set.`,
    markdownTable(
      ['setting', 'reason'],
      others.map(([name, { withoutEffect = '' }]) => [`\`${name}\``, withCode(withoutEffect)]),
    ),
  );
}

function groupSettings(): string {
  const all = Object.entries(groupConfigDefinition.settings as Settings);
  return page(
    'Group settings',
    `\`kafka-configs.sh\` [changes the settings](../operations/configuration.md#settings-of-groups) of a group. Where a
[broker setting](broker-settings.md#consumer-groups) has the same name after \`group.\`, it supplies the default, and its
\`min\` and \`max\` variants limit the value. The retry delays exist only in Naru.`,
    'services/broker/src/requests/admin/group-configs.ts',
    table(Object.fromEntries(all.filter(([, { withoutEffect }]) => withoutEffect === undefined))),
  );
}

function coordinatorSettings(): string {
  return page(
    'Coordinator settings',
    `Set coordinator settings in the properties file or as flags (\`naru coordinator --node.id=1\`). The coordinator
reads all settings at startup.`,
    'services/coordinator/src/coordinator-config.ts',
    table(coordinatorConfigDefinition.settings),
  );
}

function clientSettingsPage(): string {
  const { common, producer, consumer } = clientSettings as Readonly<Record<keyof typeof clientSettings, Settings>>;
  const own = (settings: Settings): Settings =>
    Object.fromEntries(Object.entries(settings).filter(([name]) => !Object.hasOwn(common, name)));
  return page(
    'Client settings',
    `These settings apply to the producers, consumers and admin clients of the SDK. The command-line tools accept the same
names in their properties files.`,
    'services/client/src/config.ts',
    `Names can be written as \`linger.ms\` or \`lingerMs\`. Settings of \`new Client({ … })\` are the defaults of the
producers and consumers that it creates. Other Kafka client settings are ignored if they would have no effect,
and rejected if they require an [unsupported feature](../concepts/kafka-compatibility.md#what-is-missing).`,
    '## All clients',
    table(common),
    '## Producers',
    table(own(producer)),
    '## Consumers',
    table(own(consumer)),
  );
}

export function page(title: string, introduction: string, source: string, ...parts: readonly string[]): string {
  const origin = `\`npm run generate\` writes this page from \`${source}\`.`;
  return `${[`# ${title}`, introduction, origin, ...parts].join('\n\n')}\n`;
}

export function table(settings: Settings, markOf: (name: string) => string = () => ''): string {
  const rows = Object.entries(settings).map(([name, setting]) => [
    `\`${name}\`${markOf(name)}`,
    defaultOf(name, setting),
    valuesOf(setting),
    withCode(setting.doc),
  ]);
  return markdownTable(['setting', 'default', 'values', 'description'], rows);
}
