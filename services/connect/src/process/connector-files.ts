import { isDeepStrictEqual } from 'node:util';
import { ConfigError, decodeUnicode, joinProblems, parseProperties } from '@naru/config';
import type { Disk } from '@naru/runtime';
import { checkConnector, type NewConnector, newConnectorIn } from '../rest/bodies.ts';
import { type ConfigState, configEntries } from '../storage/config-state.ts';
import type { Entry } from '../storage/state-log.ts';
import type { Worker } from '../worker/worker.ts';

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
      const connector = newConnectorIn(bodyOf(path, await disk.readFile(path)));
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
function bodyOf(path: string, bytes: Uint8Array): unknown {
  const text = decodeUnicode(bytes)?.trim() ?? '';
  if (!text.startsWith('{') && !path.endsWith('.json')) return { config: parseProperties(bytes) };
  try {
    const json = JSON.parse(text);
    return typeof json?.config === 'object' ? json : { config: json };
  } catch (error) {
    // The rest of the message quotes the file, which may contain passwords.
    throw new Error(`the file is not valid JSON${/ at position .*$/.exec((error as Error).message)?.[0] ?? ''}`);
  }
}
