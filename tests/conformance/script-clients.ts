import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { builtAddon, npmPackages, pythonPackages } from '../harness/installed.ts';
import { run } from '../harness/processes.ts';
import type { Command, PreparedClient, Result, ThirdPartyClient } from './third-party-client.ts';

const drivers = join(dirname(fileURLToPath(import.meta.url)), 'drivers');

export const kafkaJs = fromNpm('kafkajs', ['kafkajs', 'kafkajs-snappy']);

/** Clients with a driver script in their language, which reads commands and prints results as JSON. */
export const scriptClients: readonly ThirdPartyClient[] = [
  kafkaJs,
  fromNpm('platformatic', ['@platformatic/kafka@2', 'lz4-napi', 'snappy']),
  nodeRdkafka(),
  fromPyPi('confluent', ['confluent-kafka']),
  // Its codecs are optional packages.
  fromPyPi('kafka_python', ['kafka-python', 'lz4', 'python-snappy', 'zstandard']),
];

function fromNpm(name: string, packages: readonly string[]): ThirdPartyClient {
  return {
    name,
    prepare: async () => {
      const modules = await npmPackages(name, packages);
      return script(process.execPath, `${name}.mjs`, { CONFORMANCE_MODULES: modules });
    },
  };
}

/**
 * node-rdkafka is built from the librdkafka source in its package, instead of downloading a binary. It runs on the
 * installed Node, because it is built with that Node's headers.
 */
function nodeRdkafka(): ThirdPartyClient {
  return {
    name: 'node_rdkafka',
    prepare: async () => {
      const modules = await npmPackages('node_rdkafka', ['node-rdkafka']);
      const node = await builtAddon(modules, 'node-rdkafka');
      return script(node, 'node_rdkafka.mjs', { CONFORMANCE_MODULES: modules });
    },
  };
}

function fromPyPi(name: string, packages: readonly string[]): ThirdPartyClient {
  return { name, prepare: async () => script(await pythonPackages(name, packages), `${name}.py`, {}) };
}

function script(program: string, file: string, env: Readonly<Record<string, string>>): PreparedClient {
  return {
    run: async (servers: string, commands: readonly Command[]): Promise<readonly Result[]> => {
      const input = JSON.stringify({ servers, commands });
      const { status, stdout, stderr } = await run(program, [join(drivers, file)], { input, env, timeoutMs: 120_000 });
      try {
        return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as Result[];
      } catch {
        throw new Error(`${file} exited with status ${status}: ${stderr.trim().slice(-500)}`);
      }
    },
  };
}
