import type { Address } from '@naru/runtime';
import { ConfigError } from '../errors.ts';

/** Parses entries of the form `host:port` or `[v6]:port`. Throws a `ConfigError` that names the invalid entry. */
export function parseBootstrapServers(entries: readonly string[] | undefined): readonly Address[] {
  if (entries === undefined || entries.length === 0) {
    throw new ConfigError("configuration 'bootstrap.servers' is missing: give host:port of at least one broker");
  }
  return entries.map(parseEntry);
}

function parseEntry(entry: string): Address {
  // As in Kafka, a listener name may precede the address. Many Compose files use this form.
  const [, listener = '', text = ''] = /^(?:([\w.-]+):\/\/)?(.*)$/.exec(entry.trim()) ?? [];
  const match = /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:[\]/]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  const invalid = (reason: string): ConfigError =>
    new ConfigError(`invalid entry ${JSON.stringify(entry.trim())} in configuration 'bootstrap.servers': ${reason}`);
  if (/^(ssl|sasl_.*)$/i.test(listener)) throw invalid('give only host:port, and set security.protocol');
  if (match === null || port < 1 || port > 65_535 || /^https?$/i.test(listener)) throw invalid('it must be host:port');
  return { host: (match[1] ?? match[2]) as string, port };
}
