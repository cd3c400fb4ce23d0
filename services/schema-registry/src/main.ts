import process from 'node:process';
import { runService, type Service } from '@naru/service-process';
import { startServer } from './server/server.ts';
import { parseRegistryConfig, type RegistryConfig, registrySettings } from './server/settings.ts';

const service: Service<RegistryConfig> = {
  name: 'schema-registry',
  settings: registrySettings,
  parse: parseRegistryConfig,
  remarksOn: (config) => config.remarks,
  nodeOf: ({ values }) => ({ logLevel: values['log.level'], logFile: values['log.file'] }),
  start: startServer,
  closeTimeoutMs: 10_000,
};

/** Runs one instance of the registry; resolves with the exit status. The first argument may be the properties file. */
export function main(argv: readonly string[]): Promise<number> {
  return runService(service, /^[^-][^=]*$/.test(argv[0] ?? '') ? ['--config', ...argv] : argv);
}

if (import.meta.main) process.exit(await main(process.argv.slice(2)));
