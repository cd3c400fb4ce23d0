import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { allowing, type KafkaRelease, shortRunOptions } from '../harness/kafka-release.ts';
import { Program } from '../harness/processes.ts';
import { waitUntil } from '../harness/wait.ts';
import { javaSettings } from './security/access.ts';
import type { Command, Result, ThirdPartyClient } from './third-party-client.ts';

/** Apache Kafka's own client library. Each run has new clients, but in the same JVM, whose start takes seconds. */
export function javaClient(release: KafkaRelease): ThirdPartyClient {
  let classes: Promise<string> | undefined;
  let driver: Program | undefined;
  return {
    name: `java-${release.version}`,
    prepare: async () => {
      classes ??= release.compile(join(import.meta.dirname, 'drivers/ApacheKafka.java'));
      const classPath = `${await classes}:${await release.classPath()}`;
      return {
        run: (servers, commands) => {
          if (!driver?.isRunning) driver = startDriver(classPath);
          return request(driver, servers, commands);
        },
      };
    },
  };
}

/** The driver does not keep this process alive, and exits at the end of its input. */
function startDriver(classPath: string): Program {
  const driver = new Program('java', [...shortRunOptions, '-cp', classPath, 'ApacheKafka']);
  driver.child.unref();
  for (const pipe of driver.child.stdio) (pipe as Socket).unref();
  return driver;
}

async function request(driver: Program, servers: string, commands: readonly Command[]): Promise<Result[]> {
  const id = randomUUID();
  const translated = commands.map((command) =>
    command.do === 'connect' ? { ...command, settings: javaSettings(command.access) } : command,
  );
  const token = commands.map((one) => (one.do === 'connect' ? one.access.token : undefined)).find(Boolean);
  driver.child.stdin.write(`${JSON.stringify({ id, properties: allowing(token), servers, commands: translated })}\n`);
  const line = new RegExp(`${id} (.*)\n`);
  await waitUntil(() => line.test(driver.stdout) || !driver.isRunning, 120_000);
  const [, results] = line.exec(driver.stdout) ?? [];
  if (results !== undefined) return JSON.parse(results);
  throw new Error(`ApacheKafka.java ${driver.exitReason ?? 'did not respond'}: ${driver.stderr.trim().slice(-500)}`);
}
