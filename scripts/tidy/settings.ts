import { readFileSync } from 'node:fs';
import { clientKeysWithoutEffect, closest, librdkafkaNames, refusedClientKeys, streamsKeys } from '@naru/config';
import { dynamicConfigDefinition } from '../../services/broker/src/config/dynamic-config.ts';
import { pluginReason } from '../../services/broker/src/config/unsupported-settings.ts';
import { logConfigDefinition } from '../../services/broker/src/log/log-config.ts';
import { groupConfigDefinition } from '../../services/broker/src/requests/admin/group-configs.ts';
import { clientSettings } from '../../services/client/src/config.ts';
import { coordinatorConfigDefinition } from '../../services/coordinator/src/coordinator-config.ts';
import { codeOf, type PagePart } from './markdown.ts';
import type { Page } from './repository.ts';

const ownSettings = new Set(
  [
    dynamicConfigDefinition.settings,
    logConfigDefinition.settings,
    groupConfigDefinition.settings,
    coordinatorConfigDefinition.settings,
    ...Object.values(clientSettings),
  ].flatMap((settings) => Object.keys(settings)),
);
/** Release notes may name these settings. */
const deleted = new Set(['flush.keeps.records']);
const firstParts = new Set(Array.from(ownSettings, (name) => name.split('.')[0]));
const lastParts = new Set(Array.from(ownSettings, (name) => name.split('.').at(-1)));

/**
 * Matches `linger.ms` in quotes or before `=`. A bare name must be a whole code span, because code also contains dots.
 */
const quotedOrGiven = /(?<=['"])[a-z\d]+(?:\.[a-z\d]+)+(?=['"])|(?<![\w./:-])[a-z\d]+(?:\.[a-z\d]+)+(?==)/g;
const alone = /^[a-z\d]+(?:\.[a-z\d]+)+$/;

/**
 * Reports settings on a page that neither Naru nor Kafka has. File names, metrics and code also contain dots, so a name
 * counts as a setting in only two cases. It is within two typing errors of a setting (a name with two parts must also
 * end like a setting), or it has three or more parts and both begins and ends like a setting. Other invented names,
 * such as `sending.pause`, are not detected. Names with a `*` are not checked.
 */
export function unknownSettings(page: Page): string[] {
  return codeOf(page).flatMap((code) =>
    namesIn(code).flatMap((name) => {
      const problem = deleted.has(name) && page.path.startsWith('docs/releases/') ? undefined : problemOf(name);
      return problem === undefined ? [] : [`${page.path}:${code.line}: there is no setting ${name}: ${problem}`];
    }),
  );
}

function namesIn({ text, isBlock }: PagePart): readonly string[] {
  return !isBlock && alone.test(text) ? [text] : (text.match(quotedOrGiven) ?? []);
}

function problemOf(name: string): string | undefined {
  const parts = name.split('.');
  const endsLikeOne = lastParts.has(parts.at(-1));
  if (ownSettings.has(name) || (parts.length === 2 && !endsLikeOne)) return undefined;
  if (isOfKafka(name) || isOfConnect(name)) return undefined;
  const near = closest(name, ownSettings);
  const looksLikeOne = parts.length > 2 && endsLikeOne && firstParts.has(parts[0]);
  if (near === undefined && !looksLikeOne) return undefined;
  return near === undefined ? 'correct the name' : `did you mean ${near}?`;
}

/** The first column of the generated pages. Reading them is faster than loading every plugin. */
const connectSettings = new Set(
  ['connect', 'connector', 'converter', 'transform', 'schema-registry'].flatMap((kind) => {
    const text = readFileSync(new URL(`../../docs/reference/${kind}-settings.md`, import.meta.url), 'utf8');
    return (text.match(/^\|[^|]+/gm) ?? []).flatMap((cell) => cell.match(/(?<=`)[\w.]+(?=`)/g) ?? []);
  }),
);
const connectPrefix = /^(?:(?:producer|consumer|admin)(?:\.override)?|\w+\.converter|topic\.creation\.\w+)\./;

function isOfConnect(name: string): boolean {
  const inner = name.replace(connectPrefix, '');
  return connectSettings.has(name) || connectSettings.has(inner) || ownSettings.has(inner);
}

/** The names of these settings contain a provider name that the operator chooses. */
const ofProviders = /^config\.providers\.[^.]+\.(?:class|param\..+)$/;

/** Whether Naru's brokers or clients recognize the name as a Kafka setting that they ignore or reject. */
function isOfKafka(name: string): boolean {
  if (ofProviders.test(name)) return true;
  const ofBrokers = dynamicConfigDefinition.settingOf(name);
  // Brokers accept any name that could be a setting of a plug-in.
  if (ofBrokers !== undefined && ofBrokers.withoutEffect !== pluginReason) return true;
  return [clientKeysWithoutEffect, librdkafkaNames, refusedClientKeys, streamsKeys.names].some((keys) =>
    keys.has(name),
  );
}
