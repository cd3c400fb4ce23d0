import { waitUntil } from '../../harness/wait.ts';
import type { Results } from '../part.ts';
import type { Engine } from './engine.ts';
import { type ComposeFile, Project } from './project.ts';

/** Kafka's tools in one container, at their path in the image apache/kafka. */
export function toolsIn(project: Project, name: string, server: string, config?: string) {
  const tool = (kind: string) =>
    `/opt/kafka/bin/kafka-console-${kind}.sh --bootstrap-server ${server} --topic numbers` +
    (config ? ` --${kind}.config ${config}` : '');
  return {
    write: (from: number, to: number) => project.shell(name, `seq ${from} ${to} | ${tool('producer')}`),
    /** Whether the topic starts with the numbers from 1 to `count`. */
    has: async (count: number): Promise<boolean> => {
      const read = `${tool('consumer')} --from-beginning --max-messages ${count} --timeout-ms 60000`;
      return (await project.shell(name, read)) === Array.from({ length: count }, (_, i) => i + 1).join('\n');
    },
  };
}

/** The first service of the file must be a broker with a listener on port 19092. */
export async function checkProject(results: Results, engine: Engine, file: ComposeFile): Promise<void> {
  const check = (what: string, isGood: boolean, detail = '') => results.check(`${file.name}: ${what}`, isGood, detail);
  await using project = new Project(engine, file);
  const [first = ''] = project.names;
  await project.up();
  await project.untilHealthy();
  const user = await project.shell(first, 'stat -c %u /proc/1');
  check('all containers are healthy, as the user 10001 without capabilities', user === '10001', user);
  const tools = toolsIn(project, first, `${first}:19092`);
  await tools.write(1, 100);
  const victim = project.names.length === 3 ? project.names[1] : undefined;
  if (victim !== undefined) await project.container(victim).program.kill();
  await tools.write(101, 200);
  check(`records are written and read${victim ? `, also after ${victim} was killed` : ''}`, await tools.has(200));
  if (victim !== undefined) await project.start(victim);
  await project.untilHealthy();
  const statuses = await project.stop();
  const failed = project.names.find((_, i) => statuses[i] !== 0);
  check('all containers stop cleanly together', !failed, failed && project.log(failed).slice(-3_000));
  await project.up();
  await project.untilHealthy();
  check('new containers with the same volumes have all records', await tools.has(200));
}

export async function checkEntryPoint(results: Results, engine: Engine, image: string): Promise<void> {
  const services = {
    tool: { image, command: ['topics', '--help'] },
    wrong: { image, environment: { KAFKA_NUM_PARTITIONS: 'many' } },
  };
  await using project = new Project(engine, { name: 'entry', services });
  await project.up();
  const statuses = await Promise.all(project.names.map((name) => project.container(name).program.closeInput()));
  results.check(
    'the entry point runs the commands of naru',
    project.log('tool').includes('--create'),
    project.log('tool'),
  );
  const isNamed = statuses[1] === 1 && project.log('wrong').includes('KAFKA_NUM_PARTITIONS: ');
  results.check('an invalid variable is named in the error', isNamed, project.log('wrong'));
}

export async function checkDefaults(results: Results, engine: Engine, image: string): Promise<void> {
  await using project = new Project(engine, { name: 'defaults', services: { plain: { image } } });
  await project.up();
  await project.untilHealthy();
  const tools = toolsIn(project, 'plain', 'localhost:9092');
  await tools.write(1, 3);
  results.check('without any setting, a container serves localhost:9092', await tools.has(3));
  const probes = await project.shell('plain', 'nc -z plain 9092 && echo open; nc -z -w 1 plain 9093 || echo closed');
  results.check('nc -z distinguishes an open from a closed port', probes === 'open\nclosed', probes);
  const healthChecks: [command: string, status: number][] = [
    ['nc plain 9092 -z', 0],
    ['nc plain -w1 9093 -vz', 1],
    ['/usr/bin/kafka-topics --bootstrap-server localhost:9092 --list', 0],
    ['/opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list', 0],
    ['cub kafka-ready -b localhost:9092 1 60', 0],
    ['cub kafka-ready 2 3 -b localhost:9092', 1],
  ];
  for (const [command, expected] of healthChecks) {
    const { status, stderr } = await project.container('plain').exec(command.split(' '));
    results.check(`${command} exits with ${expected}`, status === expected, stderr);
  }
}

/** Testcontainers starts a shell, copies a script in once it knows the published port, and waits for a log line. */
export async function checkTestcontainers(results: Results, engine: Engine, image: string): Promise<void> {
  const environment = {
    CLUSTER_ID: 'q1Sh-9_ISia_zwGINzRvyQ',
    KAFKA_NODE_ID: '1',
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_LISTENERS: 'PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'BROKER',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9094',
    KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '9223372036854775807',
    KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
  };
  const command = ['sh', '-c', 'until [ -s /tmp/start ]; do sleep 0.1; done; bash /tmp/start'];
  await using project = new Project(engine, { name: 'test', services: { kafka: { image, environment, command } } });
  await project.up();
  const script = 'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,BROKER://kafka:9093 /etc/kafka/docker/run';
  await project.shell('kafka', `echo ${script} > /tmp/start`);
  const hasLine = () => project.log('kafka').includes('Transitioning from RECOVERY to RUNNING');
  if (!(await waitUntil(hasLine, 60_000, 500))) throw new Error(`no line of readiness: ${project.log('kafka')}`);
  const tools = toolsIn(project, 'kafka', 'localhost:9092');
  await tools.write(1, 3);
  results.check('the start sequence of Testcontainers results in a working broker', await tools.has(3));
}
