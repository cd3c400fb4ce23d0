import { join } from 'node:path';
import type { KafkaRelease } from '../harness/kafka-release.ts';
import { javaSettings } from './security/access.ts';
import type { Result, ThirdPartyClient } from './third-party-client.ts';

/** Apache Kafka's own client library. */
export function javaClient(release: KafkaRelease): ThirdPartyClient {
  return {
    name: `java-${release.version}`,
    prepare: async () => {
      const classes = await release.compile(join(import.meta.dirname, 'drivers/ApacheKafka.java'));
      return {
        run: async (servers, commands) => {
          const translated = commands.map((command) =>
            command.do === 'connect' ? { ...command, settings: javaSettings(command.access) } : command,
          );
          const input = JSON.stringify({ servers, commands: translated });
          const token = commands.map((one) => (one.do === 'connect' ? one.access.token : undefined)).find(Boolean);
          const { status, stdout, stderr } = await release.java('ApacheKafka', [], {
            input,
            classes,
            token,
            timeoutMs: 120_000,
          });
          try {
            return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as Result[];
          } catch {
            throw new Error(`ApacheKafka.java exited with status ${status}: ${stderr.trim().slice(-500)}`);
          }
        },
      };
    },
  };
}
