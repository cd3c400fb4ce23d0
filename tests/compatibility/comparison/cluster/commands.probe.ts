import { writeFileSync } from 'node:fs';
import { mock } from 'node:test';
import { run } from '../../../harness/processes.ts';
import type { Code } from '../probe.ts';
import type { CommandLine } from './command-lines.ts';

interface Input {
  readonly bootstrapServers: string;
  readonly directory: string;
  readonly commandLines: readonly CommandLine[];
}

const files = {
  'lines.txt': 'a\t1\nb\t2\n나루\t3\na\t4\n',
  'client.properties': 'client.id=probe\n',
  'delete.json': '{"version":1,"partitions":[{"topic":"lines","partition":0,"offset":1}]}',
  'topics.json': '{"version":1,"topics":[{"topic":"lines"}]}',
  'moves.json': '{"version":1,"partitions":[{"topic":"lines","partition":0,"replicas":[1]}]}',
};

/** Evaluates the program of `naru` again for each command line, which takes a fraction of the time of a process. */
export default async function observe(
  { bootstrapServers, directory, commandLines }: Input,
  { root }: Code,
): Promise<object> {
  process.chdir(directory);
  for (const [name, content] of Object.entries(files)) writeFileSync(name, content);
  const write = mock.method(process.stdout, 'write', (_: unknown, done?: unknown) => {
    if (typeof done === 'function') done();
    return true;
  });
  const observed: Record<string, unknown> = {};
  for (const [i, { text, hasStableOutput }] of commandLines.entries()) {
    const words = text.replace('@', `--bootstrap-server ${bootstrapServers}`).split(' ');
    process.argv.splice(2, Infinity, ...words.map((word) => word.replace("''", '')));
    write.mock.resetCalls();
    await import(`../../../../services/cli/src/program.ts?${i}`);
    observed[`status of ${text}`] = process.exitCode;
    if (!hasStableOutput) continue;
    const output = write.mock.calls.map((call) => Buffer.from(call.arguments[0] as string)).join('');
    observed[`output of ${text}`] = output
      .replaceAll(/(?:localhost|127\.0\.0\.1):\d+/g, 'ADDRESS')
      .replaceAll(/(?<=Id: )\S+/gi, 'ID')
      .replaceAll(/ +/g, ' ');
  }
  // A node ends its process itself.
  for (const node of ['broker', 'coordinator', 'schema-registry'])
    observed[`status of ${node} without its file`] = (
      await run(`${root}/bin/naru`, [node, '--config', 'missing'])
    ).status;
  return observed;
}
