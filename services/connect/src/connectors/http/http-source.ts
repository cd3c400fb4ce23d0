import { type SourceConnector, type SourceContext, type SourceItem, source } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { lossHandler, lossSetting } from '../../data/loss.ts';
import { type BodyRecord, bodySettings, plainText, pointerSetting, recordsOf, valueAt } from './body.ts';
import { Endpoint, endpointProblems, endpointSettings, headerPrefix } from './endpoint.ts';
import { fillTemplate, placeholdersOf } from './url-template.ts';

const settings = {
  'http.url': { type: 'string', required: true, doc: `The URL to poll. Its path and query may contain \${offset}.` },
  ...bodySettings,
  'http.offset.pointer': {
    ...pointerSetting,
    doc: "The JSON Pointer of a record's unique id. The id of the last record is the offset of the next request.",
  },
  'http.initial.offset': { type: 'string', default: '', doc: 'The offset of the first request.' },
  'poll.interval.ms': { type: 'int', default: 5_000, min: 1, doc: 'The pause after a poll without a new offset.' },
  ...lossSetting,
  ...endpointSettings,
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof settings>;

/** The URL is not the source partition, because it may contain a token, and the offset must outlive that token. */
const partition = { source: 'http' };

/** Polls a URL, and writes the records of each response to a topic. */
export const HttpSource: SourceConnector = source({
  config: settings,
  prefixes: [headerPrefix],
  validate: (config, properties) => ({
    ...endpointProblems(config, properties, ['offset']),
    ...(placeholdersOf(config['http.url']).includes('offset') !== hasOffsets(config) && {
      'http.offset.pointer': `set both 'http.offset.pointer' and \${offset} in 'http.url', or neither`,
    }),
  }),
  supportsExactlyOnce: hasOffsets,
  read,
});

function hasOffsets(config: Config): boolean {
  return config['http.offset.pointer'] !== '';
}

async function* read(context: SourceContext<Config>): AsyncGenerator<SourceItem[]> {
  const { config, offsets, errors, clock } = context;
  const onLoss = lossHandler(config['lossy.conversions']);
  const endpoint = new Endpoint(context);
  let offset = offsets.get(partition)?.offset?.toString();
  try {
    for (;;) {
      const previous = offset;
      const url = fillTemplate(config['http.url'], () => previous ?? config['http.initial.offset']);
      const { body, problem, isLegible } = await endpoint.call(url).catch(async (error) => {
        // The restarted task would not know of the pause that the server has asked for.
        await clock.sleep(Math.max(0, endpoint.retryAtMs - clock.wallMs()));
        throw error;
      });
      let records: BodyRecord[] = [];
      try {
        if (problem !== undefined && !isLegible) throw new DataError(`${problem}: correct the server`);
        if (problem !== undefined)
          onLoss(`${problem}${previous ? ` after the offset ${previous}` : ''}: correct the server`);
        if (body !== '') ({ records, offset } = pageOf(body, config, previous));
      } catch (error) {
        // Skipping a page would lose its valid records, and there would be no offset to continue from.
        if (hasOffsets(config)) throw error;
        errors.report(error);
      }
      yield offset === undefined || offset === previous ? records : [...records, { partition, offset: { offset } }];
      if (offset === previous) await clock.sleep(config['poll.interval.ms']);
    }
  } finally {
    endpoint.close();
  }
}

/** Returns the new records of a response, and the offset after them. */
function pageOf(
  body: string,
  config: Config,
  previous?: string,
): { records: BodyRecord[]; offset: string | undefined } {
  const records = recordsOf(body, config);
  if (!hasOffsets(config)) return { records, offset: previous };
  const ids = records.map(({ value }) => plainText(valueAt(value, config['http.offset.pointer'])));
  if (ids.includes('')) throw new DataError(`a record has no id at ${config['http.offset.pointer']}`);
  // Some servers repeat the record whose id they were given.
  return { records: ids[0] === previous ? records.slice(1) : records, offset: ids.at(-1) ?? previous };
}
