import fc from 'fast-check';
import { seed, size } from '../probe.ts';

export type Service = 'broker' | 'coordinator' | 'console' | 'connect' | 'registry';

export interface Request {
  /** `METHOD PATH`, optionally followed by a body. `PREVIEW` stands for the approval of the previous response. */
  readonly text: string;
  /** What is compared besides the status: a body that depends on the machine or the time has only a stable shape. */
  readonly detail: 'values' | 'types' | 'nothing';
}

type Choices = readonly (string | number | object)[];

const requests = (detail: Request['detail'], texts: readonly string[]): Request[] =>
  texts.map((text) => ({ text: text.startsWith('/') ? `GET ${text}` : text, detail }));

/** A template in which each list is replaced with one of its items. */
function any(parts: TemplateStringsArray, ...lists: Choices[]): fc.Arbitrary<string> {
  const texts = lists.map((list) => list.map((item) => (typeof item === 'string' ? item : JSON.stringify(item))));
  return fc.tuple(...texts.map((list) => fc.constantFrom(...list))).map((items) => String.raw(parts, ...items));
}

/** Draws one request from each template in every round, so that the later rounds meet the effects of the earlier. */
function generated(rounds: number, templates: readonly fc.Arbitrary<string>[]): Request[] {
  return requests('values', fc.sample(fc.tuple(...templates), { seed, numRuns: rounds * size, unbiased: true }).flat());
}

const ofNodes = [
  ...requests('nothing', ['/', '/metrics', '/livez', '/healthz', '/startupz', '/readyz', '/v1/can-restart']),
  ...requests('nothing', ['/v1/timeline', '/v1/maintenance', '/console', '/unknown', 'HEAD /livez', 'POST /livez']),
  ...generated(4, [any`PUT /v1/log-level {"level":"${['info', 'warn', 'WARN', 'loud']}"}`, any`/v1/log-level`]),
];

const subject = ['a-value', 'a-value', 'b%2Fc'];
const version = [1, 1, 2, 'latest', 'latest', -1, 0, 'x'];
const record = (...fields: object[]) => ({ schema: JSON.stringify({ type: 'record', name: 'R', fields }) });
const schema = [
  record(),
  record({ name: 'n', type: 'int', default: 0 }),
  record({ name: 'n', type: 'long', default: 0 }),
  record({ name: 's', type: 'string' }),
  { schemaType: 'JSON', schema: '{"type":"object"}' },
  { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message R { int32 a_b = 1; }' },
  { schema: '{' },
  '{}',
  '{',
];
const deleted = ['', '?deleted=true'];

const ofRegistry = [
  ...requests('values', [
    '/',
    '/schemas/types',
    '/contexts',
    `POST /subjects/orders-value/versions ${JSON.stringify(record())}`,
  ]),
  ...requests('types', ['/v1/metadata/id', '/v1/metadata/version', '/unknown', 'PUT /subjects']),
  ...generated(15, [
    any`POST /subjects/${subject}/versions${['', '?normalize=true']} ${schema}`,
    any`POST /subjects/${subject}${deleted} ${schema}`,
    any`POST /compatibility/subjects/${subject}/versions/${version} ${schema}`,
    any`/subjects/${subject}/versions/${version}${['', '/schema', '/referencedby']}${deleted}`,
    any`/schemas/ids/${[1, 2, 3, 99, 'x']}${['', '/schema', '/subjects', '/versions']}${deleted}`,
    any`/${['subjects', 'schemas', 'subjects/a-value/versions']}${[...deleted, '?offset=1&limit=1', '?limit=x']}`,
    any`PUT /config/${subject} {"compatibility":"${['NONE', 'none', 'FULL', 'FORWARD_TRANSITIVE', 'SOME']}"}`,
    any`PUT /mode/${subject} {"mode":"${['READWRITE', 'readwrite', 'READWRITE', 'READONLY', 'OFF']}"}`,
    any`${['GET', 'DELETE']} /${['config', 'mode']}/${subject}${['', '?defaultToGlobal=true']}`,
    any`DELETE /subjects/${subject}${['', '/versions/2', '/versions/latest']}${['', '?permanent=true']}`,
  ]),
];

const source = { 'connector.class': 'FileStreamSource', file: 'in.txt', topic: 'orders' };
const sink = { 'connector.class': 'FileStreamSink', file: 'out.txt', topics: 'orders' };
const wrong = [{ 'tasks.max': 0 }, { 'connector.class': 'None' }, { transforms: 'x' }, { 'errors.tolerance': 'some' }];
const config = [source, sink, { ...sink, unknown: 1 }, ...wrong.map((setting) => ({ ...source, ...setting })), '[]'];
const connector = ['source', 'source', 'a', 'none'];
const position = [{ position: 3 }, { position: 'x' }, 'null'];

// The connectors stay stopped, because the state of a running one depends on the time.
const ofConnect = [
  ...requests('values', [
    `POST /connectors ${JSON.stringify({ name: 'source', config: source, initial_state: 'STOPPED' })}`,
  ]),
  ...requests('types', ['/', '/health', '/admin/loggers', '/unknown', 'PUT /connectors', '/connector-plugins']),
  ...requests('types', [`PUT /connector-plugins/FileStreamSink/config/validate ${JSON.stringify(sink)}`]),
  ...generated(8, [
    any`POST /connectors {"name":"${['a', 'a', ' a ', '']}","initial_state":"STOPPED","config":${config}}`,
    any`PATCH /connectors/${connector}/config ${[{ 'tasks.max': '2' }, { 'tasks.max': null }, ...wrong]}`,
    any`PATCH /connectors/source/offsets {"offsets":[{"partition":{"filename":"in.txt"},"offset":${position}}]}`,
    any`/connectors/${connector}${['', '/config', '/tasks', '/topics', '/offsets', '/tasks/0/status']}`,
    any`/connectors${['', '?expand=info', '/source/offsets']}`,
    any`PUT /connectors/${connector}/${['stop', 'topics/reset']}`,
    any`DELETE /connectors/${['a', 'none', 'source/offsets']}`,
  ]),
  ...requests('types', ['/connectors/source/status']),
];

const topic = ['orders', 'orders', 'none'];
const content = ['1', '나루', '{"n":12345678901234567890}', '{"n":1.0}'].map((text) => ({ kind: 'text', text }));
const target = ['"earliest"', '"latest"', { offset: 1 }, { offset: -1 }, '"soon"'];
const selection = ['limit=2', 'limit=0', 'key=1', 'text=N', 'where=n>1', 'where=(', 'partition=0', 'partition=9'];
const apply = any`POST /apply PREVIEW`;

const ofConsole = [
  ...requests('values', [
    'POST /topics {"name":"orders","partitions":1}',
    'POST /topics {"name":"orders"}',
    'POST /topics/orders/records {"key":null,"value":{"kind":"binary","text":"ff00"},"headers":[]}',
  ]),
  ...generated(6, [
    any`POST /topics/${topic}/records {"key":${[...content, 'null']},"value":${[...content, 'null', 1]},"headers":[]}`,
    any`/topics/orders/records?from=${['oldest', 'newest']}&${selection}`,
    any`/topics/${topic}/record?partition=0&offset=${[0, 1, 99, 'x']}`,
    any`POST /changes/create-topic {"name":"${['new', 'orders', 'a b']}","partitions":${[1, 2, 0, '"1"']}}`,
    apply,
    any`POST /changes/alter-topic {"topic":"${topic}","settings":{"segment.ms":${['"9000000"', '"x"', 'null']}}}`,
    apply,
    any`POST /changes/reset-offsets {"group":"billing","topic":"${topic}","to":${target}}`,
    apply,
    any`POST /changes/${['delete-topic {"topic":"new"}', 'add-partitions {"topic":"new","partitions":3}']}`,
    apply,
  ]),
  ...requests('values', ['/session', '/acls', '/users', '/quotas', '/subjects', '/subject?name=orders-value']),
  ...requests('values', ['/topics?internal=true', '/topics?search=connect&from=3']),
  ...requests('values', ['/topics/orders', '/topics/orders/groups', '/group?id=billing', '/group?id=none']),
  ...requests('values', ['/groups?lag=true', '/reassignments', '/streams', '/transactions/hanging', '/unknown']),
  ...requests('types', ['/overview', '/topics/orders/settings', '/connectors', '/connector?name=source', '/flow']),
  ...requests('nothing', ['/nodes', '/history', '/timeline', '/transactions', '/brokers/1/directories']),
];

/** The requests in the order in which they are sent. */
export const httpRequests: Readonly<Record<Service, readonly Request[]>> = {
  broker: ofNodes,
  coordinator: ofNodes,
  registry: ofRegistry,
  connect: ofConnect,
  console: ofConsole,
};
