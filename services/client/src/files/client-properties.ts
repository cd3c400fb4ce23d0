import { readFileSync } from 'node:fs';
import process from 'node:process';
import { readProperties, remarksOnReferences, resolveProviders, withJaasLogin } from '@naru/config';
import { ConfigError } from '../errors.ts';
import { standardErrorLogger } from '../logger.ts';

/**
 * Reads a `client.properties` file as the command-line tools do, and returns settings for `Client` or `Streams`.
 * References of `config.providers` are replaced. If the file enables SASL without credentials, they are read from the
 * JAAS file that `KAFKA_OPTS` names. Throws `ConfigError`.
 */
export function readClientProperties(path: string | URL): Record<string, string> {
  const sources = { readFile: (file: string): Uint8Array => readFileSync(file), environment: process.env };
  try {
    const { values, remarks } = readProperties(readFileSync(path));
    for (const remark of [...remarks, ...remarksOnReferences(values)])
      standardErrorLogger.warn({}, `${path}: ${remark}`);
    return withJaasLogin(resolveProviders(values, sources), sources);
  } catch (error) {
    throw new ConfigError(`${path}: ${(error as Error).message}`, { cause: error });
  }
}
