import { isDeepStrictEqual } from 'node:util';
import {
  ConfigError,
  decodeJavaFile,
  joinProblems,
  parseJsonText,
  parseProperties,
  readProperties,
} from '@naru/config';
import type { Disk } from '@naru/runtime';
import { checkConnector, type NewConnector, newConnectorIn } from '../rest/bodies.ts';
import { type ConfigState, configEntries } from '../storage/config-state.ts';
import { type Entry, isObject } from '../storage/state-log.ts';
import type { Worker } from '../worker/worker.ts';

const freeText = /query|statement|password|secret|jaas|(\.value|replacement)$/;

/** Reads the connectors of the command line. Throws one `ConfigError` for the problems of all files. */
export async function readConnectorFiles(
  paths: readonly string[],
  disk: Disk,
  worker: Worker,
): Promise<NewConnector[]> {
  const connectors = new Map<string, NewConnector>();
  const problems: ConfigError[] = [];
  for (const path of paths) {
    try {
      const connector = newConnectorIn(await bodyOf(path, await disk.readFile(path), worker));
      await checkConnector(worker, connector.properties);
      if (connectors.has(connector.name)) throw new Error(`another file also has the name '${connector.name}'`);
      connectors.set(connector.name, connector);
    } catch (error) {
      // The first of several lines only counts the others.
      const lines = (error as Error).message.replace(/^.* error\(s\):\n/, '').split('\n');
      problems.push(...lines.map((line) => new ConfigError('', `${path}: ${line}`)));
    }
  }
  if (problems.length > 0) throw joinProblems(problems);
  return [...connectors.values()];
}

/** Returns the entries that create or update the connectors. An existing connector remains paused or stopped. */
export function entriesOf(connectors: readonly NewConnector[], config: ConfigState): Entry[] {
  return connectors
    .filter(({ name, properties }) => !isDeepStrictEqual(config.connectors.get(name), properties))
    .flatMap(({ name, properties, target }) => [
      ...(config.connectors.has(name) ? [] : [configEntries.target(name, target)]),
      configEntries.connector(name, properties),
    ]);
}

/** As in Kafka, a file has properties, a JSON object of settings, or the body of `POST /connectors`. */
async function bodyOf(path: string, bytes: Uint8Array, worker: Worker): Promise<unknown> {
  if (path.endsWith('.json') || decodeJavaFile(bytes).text.trimStart().startsWith('{')) {
    const json = parseJsonText(bytes, 'the file');
    if (!isObject(json) || typeof json.config !== 'object') return { config: json };
    const outside = Object.keys(json).find((key) => /\.|^(topics?|transforms|predicates)$/.test(key));
    if (outside !== undefined) throw new Error(`'${outside}' would be ignored: move it into "config"`);
    return json;
  }
  const { settings } = await worker.validate(parseProperties(bytes));
  const kindOf = (key: string): 'list' | 'free text' | 'other' => {
    const { setting } = settings.find(({ name }) => name === key) ?? {};
    if (setting?.type === 'list' || key.endsWith('.list')) return 'list';
    return setting?.isSecret || freeText.test(key) ? 'free text' : 'other';
  };
  return { config: readProperties(bytes, { kindOf }).values };
}
