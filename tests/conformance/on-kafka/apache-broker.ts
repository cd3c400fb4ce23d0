import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { TestAuthority } from '@naru/runtime/certificates';
import { mavenClassPath } from '../../harness/installed.ts';
import { freePort } from '../../harness/ports.ts';
import { lastLine, run } from '../../harness/processes.ts';

export const user = { username: 'alice', password: 'secret-of-the-test' };
/** The broker ends a login after this time. */
export const loginMs = 4_000;

type Listener = 'PLAINTEXT' | 'SSL' | 'SASL_SSL' | 'CONTROLLER';

/** One node of Apache Kafka on free ports of the loopback interface. */
export class ApacheBroker {
  readonly authority = new TestAuthority();
  readonly servers: Record<Listener, string> = { PLAINTEXT: '', SSL: '', SASL_SSL: '', CONTROLLER: '' };
  readonly directory: string;
  readonly #java: readonly string[];
  #process: ChildProcess | undefined;

  private constructor(directory: string, classPath: string) {
    this.directory = directory;
    this.#java = ['-Xmx512M', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classPath];
  }

  /** Throws `Unavailable` if the release cannot be installed. */
  static async install(version: string): Promise<ApacheBroker> {
    const classPath = await mavenClassPath(`broker-${version}`, [`org.apache.kafka:kafka_2.13:${version}`]);
    return new ApacheBroker(await mkdtemp(join(tmpdir(), 'naru-apache-kafka-')), classPath);
  }

  async format(): Promise<void> {
    for (const name of Object.keys(this.servers)) this.servers[name as Listener] = `127.0.0.1:${await freePort()}`;
    const own = this.authority.issue({ subject: [['CN', 'broker']], names: ['127.0.0.1'] });
    await writeFile(join(this.directory, 'broker.pem'), `${own.key}\n${own.certificate}`);
    await writeFile(join(this.directory, 'ca.pem'), this.authority.certificate);
    await writeFile(join(this.directory, 'server.properties'), propertiesOf(this.servers));
    const scram = ['--add-scram', `SCRAM-SHA-512=[name=${user.username},password=${user.password}]`];
    const format = ['kafka.tools.StorageTool', 'format', '-t', 'c2RrLW9uLWthZmthLTAwMQ', '-c', 'server.properties'];
    const { status, stdout, stderr } = await run('java', [...this.#java, ...format, ...scram], { cwd: this.directory });
    if (status !== 0) throw new Error(`Kafka cannot format its directory: ${lastLine(stderr || stdout)}`);
  }

  /** Resolves when the broker answers. */
  async start(): Promise<void> {
    const argv = [...this.#java, 'kafka.Kafka', 'server.properties'];
    this.#process = spawn('java', argv, { cwd: this.directory, stdio: 'ignore' });
    await using client = new Client({ bootstrapServers: this.servers.PLAINTEXT, logger: false });
    const ended = once(this.#process, 'exit').then(([status]) => {
      throw new Error(`Kafka has ended with status ${status}`);
    });
    await Promise.race([ended, client.admin().describeCluster({ timeoutMs: 120_000 })]);
  }

  async kill(): Promise<void> {
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await rm(this.directory, { recursive: true, force: true });
  }
}

function propertiesOf(servers: Readonly<Record<Listener, string>>): string {
  const listeners = Object.entries(servers).map(([name, address]) => `${name}://${address}`);
  const login = (mechanism: string, module: string, options = ''): string =>
    `listener.name.sasl_ssl.${mechanism}.sasl.jaas.config=org.apache.kafka.common.security.${module} required ${options};`;
  return `process.roles=broker,controller
node.id=1
log.dirs=data
controller.quorum.voters=1@${servers.CONTROLLER}
controller.listener.names=CONTROLLER
listeners=${listeners}
advertised.listeners=${listeners.filter((listener) => !listener.startsWith('CONTROLLER'))}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
offsets.topic.replication.factor=1
offsets.topic.num.partitions=2
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=2
group.initial.rebalance.delay.ms=0
group.consumer.min.heartbeat.interval.ms=500
group.consumer.heartbeat.interval.ms=500
group.streams.min.heartbeat.interval.ms=500
group.streams.heartbeat.interval.ms=500
log.cleaner.dedupe.buffer.size=4194304
ssl.keystore.type=PEM
ssl.keystore.location=broker.pem
ssl.truststore.type=PEM
ssl.truststore.location=ca.pem
listener.name.ssl.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512,OAUTHBEARER
connections.max.reauth.ms=${loginMs}
${login('plain', 'plain.PlainLoginModule', `user_${user.username}="${user.password}"`)}
${login('scram-sha-512', 'scram.ScramLoginModule')}
${login('oauthbearer', 'oauthbearer.OAuthBearerLoginModule', 'unsecuredLoginStringClaim_sub="broker"')}
`;
}
