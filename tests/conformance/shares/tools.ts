import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import type { KafkaRelease } from '../../harness/kafka-release.ts';
import type { Table } from './table.ts';

/** Runs Apache Kafka's tools for share groups, and returns their output without the parts that vary. */
export async function observeTools(release: KafkaRelease, servers: string, name = 'tools'): Promise<Table> {
  const table = new Map<string, string>();
  const run = async (tool: string, flags: string, select = (text: string): unknown => text): Promise<string> => {
    const argv = ['--bootstrap-server', servers, ...flags.replaceAll('NAME', name).replace('FILE', file).split(' ')];
    const { status, stdout } = await release.java(`org.apache.kafka.tools.${tool}`, argv);
    const text = String(select(stdout.replaceAll(name, 'NAME').trim()))
      .replaceAll(/\S+:\d+\s+\(\d+\)/g, 'COORDINATOR')
      .replaceAll(/\s*\n\s*/g, ' / ')
      .replaceAll(/\s+/g, ' ');
    table.set(`${tool.split('.').at(-1)} | ${flags}`, `status ${status}: ${text}`.trim());
    return stdout;
  };
  const groups = (flags: string, select?: (text: string) => unknown) =>
    run('consumer.group.ShareGroupCommand', flags, select);
  const ownLines = (text: string) => text.match(/^NAME( .*)?$/gm);
  const own = '--group NAME --topic NAME';

  await using resources = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), 'naru-conformance-'));
  resources.defer(() => rm(directory, { recursive: true }));
  const file = join(directory, 'offsets.csv');
  const client = resources.use(new Client({ bootstrapServers: servers, logger: false }));
  await client.admin().createTopics([{ name, partitions: 1, replicationFactor: servers.split(',').length }]);
  await client.producer().sendMany(Array.from({ length: 1_000 }, (_, i) => ({ topic: name, value: `job-${i}` })));

  const verifiable = '--group-id NAME --topic NAME --max-messages 1000 --offset-reset-strategy earliest';
  await run('VerifiableShareConsumer', `${verifiable} --acknowledgement-mode sync`, (text) => {
    const events = text
      .split('\n')
      .map((line) => JSON.parse(line) as { name: string; count: number; success?: boolean });
    const confirmed = events.filter(({ name, success }) => name === 'offsets_acknowledged' && success);
    return `${confirmed.reduce((sum, { count }) => sum + count, 0)} acknowledged`;
  });
  await groups(`--reset-offsets ${own} --to-earliest --execute`);
  await run('ShareConsumerPerformance', `${own} --num-records 1000 --timeout 60000`, (text) => {
    const [names = [], values = []] = text.split('\n').map((line) => line.split(', '));
    return `${values[names.indexOf('data.consumed.in.nMsg')]} records`;
  });
  await writeFile(file, await groups(`--reset-offsets ${own} --to-offset 997 --dry-run --export`));
  await groups('--reset-offsets --group NAME --from-file FILE --execute');
  const consume = `${own} --formatter-property print.delivery=true --max-messages 1`;
  for (const mode of [' --release', ' --reject', '']) await run('consumer.ConsoleShareConsumer', consume + mode);
  await groups('--describe --group NAME --offsets --verbose');
  await groups('--describe --all-groups', ownLines);
  await groups('--list', ownLines);
  await groups(`--reset-offsets ${own} --to-current --dry-run`);
  await groups(`--reset-offsets ${own} --to-datetime 2020-01-01T00:00:00.000 --dry-run`);
  await groups('--reset-offsets --group NAME --all-topics --to-latest --execute');
  {
    const argv = ['--bootstrap-server', servers, '--group', name, '--topic', name, '--max-messages', '1'];
    const member = release.java('org.apache.kafka.tools.consumer.ConsoleShareConsumer', argv, { timeoutMs: 300_000 });
    const withoutIdAndHost = (text: string) => text.replace(/^NAME +\S+ +\S+/m, 'NAME ID HOST');
    for (let attempt = 0; attempt < 10; attempt++) {
      if ((await groups('--describe --group NAME --members', withoutIdAndHost)).includes(`${name}:0`)) break;
    }
    await groups('--describe --group NAME --state');
    await groups('--list --state stable', ownLines);
    await client.producer().send({ topic: name, value: 'the last job' });
    await member;
  }
  await groups(`--delete-offsets ${own}`);
  await groups('--delete --group NAME');
  return table;
}
