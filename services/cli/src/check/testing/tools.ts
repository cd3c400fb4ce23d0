import { CommandError } from '../../command.ts';

/** A cluster as its tools describe it. `tests/processes/change-check.test.ts` verifies the formats. */
export interface Described {
  readonly id?: string;
  /** For each topic with one partition, `LEADER REPLICAS ISR`, and optionally the replicas that are being added. */
  readonly topics?: Readonly<Record<string, string>>;
  /** For each directory, its id and its partitions. A later letter is a newer id, and `offline` marks a failure. */
  readonly directories?: Readonly<Record<string, string>>;
  readonly running?: string;
  /** The error of every tool. */
  readonly silence?: string;
}

export const healthy: Required<Omit<Described, 'silence'>> = {
  id: 'first',
  topics: { single: '1 1 1', triple: '2 1,2,3 1,2,3' },
  directories: { '/data/a': 'A single-0 triple-0' },
  running: '123',
};

/** Returns the output of a tool, `cat` or `stat`, or undefined for another command. `min.insync.replicas` is 2. */
export function outputOf(line: string, described: Described): string | undefined {
  const { id, topics, directories, running, silence } = { ...healthy, ...described };
  const partitions = Object.entries(topics).map(([name, text]) => {
    const [leader, replicas, isr = '', adding] = text.split(' ');
    const columns = `Leader: ${leader}\tReplicas: ${replicas}\tIsr: ${isr}${adding ? `\tAdding Replicas: ${adding}` : ''}`;
    return { isShort: !isr.includes(','), line: `\tTopic: ${name}\tPartition: 0\t${columns}\tElr: \n` };
  });
  const logDirs = Object.entries(directories).map(([logDir, text]) => {
    const [id, ...names] = text.split(' ');
    return {
      logDir,
      id,
      error: id === 'offline' ? 'failed' : null,
      partitions: names.map((partition) => ({ partition })),
    };
  });
  const directory = logDirs.find(({ logDir }) => line.includes(`${logDir}/`));
  const outputs = {
    'cluster-id': `Cluster ID: ${id}\n`,
    'list-endpoints': [...running].map((each) => `${each} host\n`).join(''),
    '--under-min-isr': partitions.flatMap(({ isShort, line }) => (isShort ? line : [])).join(''),
    'topics --describe': partitions.map(({ line }) => line).join(''),
    'log-dirs': JSON.stringify({ brokers: [{ logDirs }] }),
    'stat -c': `${directory?.id?.charCodeAt(directory.id.length - 1)}`,
    'meta.properties': `directory.id=${directory?.id}\n`,
  };
  const output = Object.entries(outputs).find(([words]) => line.includes(words))?.[1];
  if (output !== undefined && silence !== undefined) throw new CommandError(silence);
  return output;
}
