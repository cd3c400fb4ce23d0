/**
 * A golden file has one or more runs of a topology. Apache Kafka produced the output that follows each input:
 *
 *     # what it shows
 *     topology count                 `topology count cached` runs it with the record cache
 *     > in a=x@5 #trace=7            an input: topic, key, value, time, headers; `∅` is null
 *     out a=|0000000000000001@5      a record that was written, in the order of topics; other bytes follow `|`
 *     > wait 1000                    the wall clock advances
 *     ! fails                        the application stops here
 *     store counts a=1@5             the rows of the stores at the end
 *     Topologies: …                  the text of `describe()`, if the run begins with a comment
 */
import type { StreamRecord, TableStore, TestRecord, Windowed } from '../../services/streams/src/index.ts';
import { serdes, type Topology, TopologyTestDriver } from '../../services/streams/src/index.ts';

const text = { key: serdes.string(), value: serdes.string() };

/** The comments, names of topologies and inputs of a file, one list for each run. */
export function runsOf(file: string): string[][] {
  const runs: string[][] = [];
  let previous = '> ';
  for (const line of file.split('\n')) {
    if (!/^(#|topology |> )/.test(line)) continue;
    if (previous.startsWith('> ') && !line.startsWith('> ')) runs.push([]);
    runs.at(-1)?.push(line);
    previous = line;
  }
  return runs;
}

/** Plays a run and returns its lines as Apache Kafka would write them. */
export function play(run: readonly string[], topologyNamed: (name: string) => Topology): string {
  const lines: string[] = [];
  let topology: Topology | undefined;
  let driver: TopologyTestDriver | undefined;
  for (const line of run) {
    lines.push(line);
    if (line.startsWith('topology ')) {
      topology = topologyNamed(line.split(' ')[1] as string);
      const cacheMaxBytes = line.endsWith(' cached') ? 10_485_760 : 0;
      driver = new TopologyTestDriver(topology, { applicationId: 'app', cacheMaxBytes });
    }
    if (!line.startsWith('> ')) continue;
    try {
      input(driver as TopologyTestDriver, line.slice(2));
    } catch {
      lines.push('! fails');
      break;
    }
    lines.push(...written(driver as TopologyTestDriver));
  }
  // Java's time-ordered stores also list some expired windows.
  if (!run.some((line) => line.startsWith('topology tumbling-emit-on-close')))
    lines.push(...rowsOf(driver as TopologyTestDriver, topology as Topology));
  if (run[0]?.startsWith('#')) lines.push((topology as Topology).describe());
  lines.push('');
  driver?.close();
  return lines.join('\n');
}

function input(driver: TopologyTestDriver, line: string): void {
  const [, wait] = /^wait (\d+)$/.exec(line) ?? [];
  if (wait !== undefined) {
    driver.advanceWallClockTime(Number(wait));
    return;
  }
  const [, topic, key, value, time, rest] = /^(\S+) ([^=]*)=(.*)@(\d+)((?: #\S+)*)$/.exec(line) ?? [];
  if (topic === undefined) throw new SyntaxError(`not an input: ${line}`);
  const content = (part: string | undefined): string | null => (part === undefined || part === '∅' ? null : part);
  const headers = Array.from(
    (rest as string).matchAll(/#(\S+?)=(\S*)/g),
    ([, name, header]) => [name, header] as const,
  );
  const record = { key: content(key), value: content(value), timestamp: Number(time), headers };
  driver.createInputTopic(topic, text).pipeInput(record as TestRecord<string, string>);
}

function written(driver: TopologyTestDriver): string[] {
  return driver.producedTopicNames.toSorted().flatMap((topic) => {
    const lines = Array.from(driver.createOutputTopic(topic).readRecords(), (record) => `${topic} ${lineOf(record)}`);
    // Changes of different keys have no order: a store may log them later.
    return topic.endsWith('-changelog') ? lines.sort(byKey) : lines;
  });
}

function byKey(a: string, b: string): number {
  const [keyA, keyB] = [a, b].map((line) => line.slice(0, line.indexOf('='))) as [string, string];
  return keyA < keyB ? -1 : keyA > keyB ? 1 : 0;
}

function lineOf({ key, value, timestamp, headers }: StreamRecord<Buffer | null, Buffer | null>): string {
  const suffix = headers.map(([name, content]) => ` #${name}=${readable(content)}`).join('');
  return `${readable(key)}=${readable(value)}@${timestamp}${suffix}`;
}

/** Printable ASCII as it is; from the first other byte on, a bar and hexadecimal digits. */
function readable(bytes: Buffer | null): string {
  if (bytes === null) return '∅';
  const other = bytes.findIndex((byte) => byte <= 0x20 || byte >= 0x7f || byte === 0x7c);
  return other === -1 ? bytes.toString() : `${bytes.toString('latin1', 0, other)}|${bytes.toString('hex', other)}`;
}

function rowsOf(driver: TopologyTestDriver, topology: Topology): string[] {
  return [...topology.stores.keys()].toSorted().flatMap((name) => {
    // Java cannot list versions, and has no text for subscriptions. Their changelogs are compared.
    if (/subscription|versions/i.test(name)) return [];
    const store = driver.getStore<Partial<TableStore<unknown, unknown>>>(name);
    const rows = 'row' in store ? (store as TableStore<unknown, unknown>).all() : [];
    return Array.from(rows, ({ key, value, timestamp }) => `store ${name} ${nameOf(key)}=${value}@${timestamp}`);
  });
}

function nameOf(key: unknown): string {
  if (typeof key !== 'object' || key === null) return String(key);
  const { key: inner, window } = key as Windowed<unknown>;
  return `${inner}[${window.start},${window.end}]`;
}
