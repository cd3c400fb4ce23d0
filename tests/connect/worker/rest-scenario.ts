import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@naru/client';
import type { WorkerProcess } from '../harness/worker-process.ts';
import { readTopic } from '../read-topic.ts';

export type Step = readonly [request: string, body?: unknown];

export interface Exchange {
  readonly request: string;
  readonly status: number;
  readonly location?: string;
  readonly body?: unknown;
}

/** One JSON value per line: an `Exchange` for each step, and then the result of `storedEntries`. */
export const recordingFile = join(import.meta.dirname, 'java-responses.jsonl');

const sourceClass = 'org.apache.kafka.connect.file.FileStreamSourceConnector';
const source = { 'connector.class': sourceClass, file: 'in.txt', topic: 'lines' };
const sink = { 'connector.class': 'FileStreamSink', file: 'out.txt', topics: 'lines', 'tasks.max': 2 };
const position = { offsets: [{ partition: { filename: 'in.txt' }, offset: { position: 4 } }] };
const committed = {
  offsets: [{ partition: { kafka_topic: 'lines', kafka_partition: 0 }, offset: { kafka_offset: 1 } }],
};
const reads = (name: string, ...paths: string[]): Step[] => paths.map((path) => [`GET /connectors/${name}${path}`]);
const everything = ['', '/config', '/status', '/tasks', '/tasks/0/status', '/topics', '/offsets'];

export const steps: readonly Step[] = [
  ['GET /'],
  ['GET /health'],
  ['GET /connectors'],
  ['POST /connectors', { name: 'in', config: source }],
  ...reads('in', ...everything),
  ['GET /connectors/'],
  ['GET /connectors?expand=status&expand=info'],
  ['POST /connectors', { name: 'in', config: source }],
  ['PUT /connectors/in/config', { ...source, name: 'other' }],
  ['PUT /connectors/out/config', sink],
  ...reads('out', ...everything),
  ['PUT /connectors/out/config', sink],
  ['PATCH /connectors/out/config', { 'errors.tolerance': 'all' }],
  ['PATCH /connectors/out/config', { 'errors.tolerance': null }],
  ['PUT /connectors/in/pause'],
  ...reads('in', '/status'),
  ['PUT /connectors/in/resume'],
  ...reads('in', '/status'),
  ['POST /connectors/in/restart?includeTasks=true&onlyFailed=true'],
  ['POST /connectors/in/restart'],
  ['POST /connectors/in/tasks/0/restart'],
  ['POST /connectors/in/restart?includeTasks=true'],
  ['POST /connectors/in/tasks/7/restart'],
  ...reads('in', '/tasks/7/status'),
  ['PATCH /connectors/in/offsets', position],
  ['PUT /connectors/in/stop'],
  ...reads('in', '', '/status'),
  ['PATCH /connectors/in/offsets', { offsets: [] }],
  ['PATCH /connectors/in/offsets', position],
  ...reads('in', '/offsets'),
  ['DELETE /connectors/in/offsets'],
  ['PUT /connectors/in/topics/reset'],
  ...reads('in', '/offsets', '/topics'),
  ['PUT /connectors/out/stop'],
  ['PATCH /connectors/out/offsets', committed],
  ...reads('out', '/offsets'),
  ['DELETE /connectors/out/offsets'],
  ...reads('out', '/offsets'),
  ['PUT /connectors/out/resume'],
  ['POST /connectors', { name: ' a b ü ', config: source, initial_state: 'STOPPED' }],
  ...reads('a%20b%20%C3%BC', '/status'),
  ['DELETE /connectors/a%20b%20%C3%BC'],
  ...reads('none', ...everything),
  ['PATCH /connectors/none/config', {}],
  ['PUT /connectors/none/pause'],
  ['PUT /connectors/none/stop'],
  ['POST /connectors/none/restart'],
  ['POST /connectors/none/restart?includeTasks=true'],
  ['POST /connectors/none/tasks/0/restart'],
  ['DELETE /connectors/none/offsets'],
  ['DELETE /connectors/none'],
  ['PUT /connectors/invalid/config', { ...source, 'tasks.max': 0, 'errors.tolerance': 'some' }],
  ['GET /connector-plugins'],
  ['GET /connector-plugins/FileStreamSource/config'],
  ['GET /connector-plugins/None/config'],
  ['PUT /connector-plugins/FileStreamSource/config/validate', { ...source, name: 'in' }],
  ['PUT /connector-plugins/FileStreamSink/config/validate', source],
  ['GET /admin/loggers/root'],
  ['PUT /admin/loggers/root', { level: 'LOUD' }],
  ['PUT /admin/loggers/root', {}],
  ['PUT /admin/loggers/root?scope=cluster', { level: 'WARN' }],
  ['GET /admin/loggers/root'],
];

export function prepare(worker: WorkerProcess): void {
  writeFileSync(join(worker.directory, 'in.txt'), 'one\ntwo\n');
}

export async function exchange(worker: WorkerProcess, [request, sent]: Step): Promise<Exchange> {
  const [method, path] = request.split(' ') as [string, string];
  const { status, headers, body } = await worker.request(method, path, sent);
  return normalized({ request, status, location: headers.get('location') ?? undefined, body }) as Exchange;
}

/** Returns the last value of each key of the config and status topics. */
export async function storedEntries(client: Client): Promise<Record<string, unknown>> {
  const records = [...(await readTopic(client, 'connect-configs')), ...(await readTopic(client, 'connect-status'))];
  const last = new Map(records.map(({ key, value }) => [String(key), JSON.parse(String(value))]));
  last.delete('session-key');
  return normalized(Object.fromEntries([...last].filter(([, value]) => value !== null))) as Record<string, unknown>;
}

/** Only the types of these fields are compared: they differ between runs, or are the texts and layout of forms. */
const variable =
  /^(version|commit|kafka_cluster_id|generation|discoverTimestamp|last_modified|documentation|display_name|width|order_in_group|importance)$/;

function normalized(value: unknown): unknown {
  const text = JSON.stringify(value, (key, field) => (variable.test(key) && field !== null ? typeof field : field));
  return JSON.parse(text.replaceAll(/127\.0\.0\.1:\d+/g, 'WORKER'));
}
