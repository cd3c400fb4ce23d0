/** Runs the variables, files and commands that the package @testcontainers/kafka generates, without a Docker engine. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { npmPackages } from '../../harness/installed.ts';
import { run } from '../../harness/processes.ts';
import type { Results } from '../part.ts';
import type { Engine } from './engine.ts';
import { Project } from './project.ts';
import { toolsIn } from './scenarios.ts';

interface Copy {
  readonly content: string | Uint8Array;
  readonly target: string;
}

/** The members that the test uses. Most of them are protected, so the version is pinned. */
interface KafkaContainer {
  readonly environment: Record<string, string>;
  readonly createOpts: { readonly Entrypoint: string[]; readonly Cmd: string[] };
  readonly contentsToCopy: readonly Copy[];
  readonly exposedPorts: readonly number[];
  withKraft(): void;
  withEnvironment(variables: Readonly<Record<string, string>>): void;
  withSaslSslListener(options: object): void;
  beforeContainerCreated(): Promise<void>;
  containerStarted(container: object, inspected: object): Promise<void>;
  createUser(container: object, sasl: object): Promise<void>;
}

/** The package chooses its commands by the tag of the image. */
const modes = [
  { tag: '0.9.0', isKraft: false, isSecured: true },
  { tag: '7.2.2', isKraft: true, isSecured: false },
  { tag: '8.0.0', isKraft: true, isSecured: true },
];

const sasl = { mechanism: 'SCRAM-SHA-512', user: { name: 'ann', password: 'secret' } };
const clientSettings = `security.protocol=SASL_SSL
ssl.truststore.location=/tmp/ca.pem
sasl.mechanism=SCRAM-SHA-512
sasl.username=ann
sasl.password=secret`;

export async function checkTestcontainersForNode(results: Results, engine: Engine, image: string): Promise<void> {
  const folder = await npmPackages('testcontainers', ['@testcontainers/kafka@12.2.0']);
  const library = createRequire(`${folder}/`)('@testcontainers/kafka');
  const create = `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kafka -addext subjectAltName=DNS:kafka \
    -keyout key.pem -out ca.pem && openssl pkcs12 -export -in ca.pem -inkey key.pem -passout pass:store -out store.pfx`;
  await run('sh', ['-c', create], { cwd: engine.folder });
  const keystore = { content: readFileSync(join(engine.folder, 'store.pfx')), passphrase: 'store' };
  const ofClient = { '/tmp/ca.pem': readFileSync(join(engine.folder, 'ca.pem')), '/tmp/client': clientSettings };
  for (const { tag, isKraft, isSecured } of modes) {
    const kafka: KafkaContainer = new library.KafkaContainer(`naru:${tag}`);
    if (isKraft) kafka.withKraft();
    if (isSecured) kafka.withSaslSslListener({ port: 9096, sasl, keystore });
    // The package adds plaintext listeners to the secured one.
    if (isSecured) kafka.withEnvironment({ KAFKA_NETWORK_TRUSTED: 'true' });
    await kafka.beforeContainerCreated();
    const copies = [...kafka.contentsToCopy, ...(await startScriptOf(kafka))];
    const files = { ...ofClient, ...Object.fromEntries(copies.map(({ target, content }) => [target, content])) };
    const command = [...kafka.createOpts.Entrypoint, ...kafka.createOpts.Cmd];
    const services = { kafka: { image, environment: kafka.environment, command, files } };
    await using project = new Project(engine, { name: 'testcontainers', services });
    await project.up();
    await project.untilHealthy();
    // Earlier versions of the package wait for the ports instead of the health check.
    for (const port of kafka.exposedPorts) await project.shell('kafka', `nc -vz -w 5 kafka ${port}`);
    const exec = async (argv: string[]) => {
      const { status, stderr } = await project.container('kafka').exec(argv);
      return { exitCode: status, output: stderr };
    };
    if (isSecured && !isKraft) await kafka.createUser({ exec }, sasl);
    const plain = toolsIn(project, 'kafka', 'kafka:9093');
    await (isSecured ? toolsIn(project, 'kafka', 'kafka:9096', '/tmp/client') : plain).write(1, 3);
    results.check(
      `@testcontainers/kafka starts the tag ${tag}${isSecured ? ' with SASL_SSL' : ''}`,
      await plain.has(3),
    );
  }
}

/** The copy never completes, because the package would look for a Docker engine next. */
function startScriptOf(kafka: KafkaContainer): Promise<readonly Copy[]> {
  return new Promise((resolve, reject) => {
    const container = {
      getHost: () => 'kafka',
      getMappedPort: (port: number) => port,
      copyContentToContainer: (copies: readonly Copy[]) => new Promise(() => resolve(copies)),
    };
    kafka.containerStarted(container, { hostname: 'kafka' }).catch(reject);
  });
}
