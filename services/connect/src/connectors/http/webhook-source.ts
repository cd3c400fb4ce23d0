import { isUtf8 } from 'node:buffer';
import { createHmac, timingSafeEqual } from 'node:crypto';
import { refuseOpenPorts } from '@naru/config';
import {
  apiPorts,
  HttpError,
  type HttpRequest,
  httpsPrefix,
  parseListeners,
  RestServer,
  restSettings,
} from '@naru/http';
import { createNodeRuntime } from '@naru/runtime/node';
import { type SourceConnector, source } from '../../api/connector.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SourceRecord } from '../../api/record.ts';
import { problemOf } from '../../data/values.ts';
import { bodySettings, recordsOf } from './body.ts';
import { Inbox } from './inbox.ts';

const settings = {
  ...restSettings,
  listeners: {
    type: 'list',
    required: true,
    refuse: (listeners: readonly string[]) => problemOf(() => parseListeners(listeners, 0)),
    doc: 'The addresses that receive webhooks, such as http://localhost:8090 or https://:8443.',
  },
  'rest.request.max.bytes': { ...restSettings['rest.request.max.bytes'], default: 1_000_000 },
  ...bodySettings,
  'webhook.path': {
    type: 'string',
    default: '/',
    refuse: (path: string) => (/^(\/|(\/[\w.~-]+)+)$/.test(path) ? undefined : 'write a path such as /hooks/orders'),
    doc: 'The path to which senders post.',
  },
  'webhook.headers': { type: 'list', default: [], doc: 'The request headers that become headers of the records.' },
  'webhook.signature.secret': {
    type: 'string',
    isSecret: true,
    refuse: (secret: string) => (secret === '' ? 'set a secret or remove the setting' : undefined),
    doc: 'If set, each request must carry the HMAC-SHA256 of its body under this secret.',
  },
  'webhook.signature.header': {
    type: 'string',
    default: 'X-Hub-Signature-256',
    doc: 'The header that has the signature in hexadecimal or base64, optionally after sha256=.',
  },
  'webhook.max.pending.requests': {
    type: 'int',
    default: 128,
    min: 1,
    doc: 'The maximum number of requests in progress. Further requests receive status 503.',
  },
  'webhook.timeout.ms': {
    type: 'int',
    default: 30_000,
    min: 1,
    doc: 'A request receives status 503 if its records are not acknowledged within this time.',
  },
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof settings>;

/** A record takes far more memory than its shortest JSON, so the size of the body is not a sufficient limit. */
const recordsMax = 10_000;

/** Receives records by POST, and responds when the brokers have acknowledged them. */
export const WebhookSource: SourceConnector = source({
  config: settings,
  prefixes: [httpsPrefix],
  validate: (config, properties) => {
    const credentials = [config['rest.users.file'], config['rest.bearer.token'], config['webhook.signature.secret']];
    const hasUsers = credentials.some((one) => one !== undefined);
    const open = problemOf(() =>
      refuseOpenPorts(config, apiPorts(parseListeners(config.listeners, 0), properties, hasUsers)),
    );
    const waits = properties['transaction.boundary']?.toLowerCase() === 'interval';
    return {
      ...(open !== undefined && { listeners: open }),
      ...(waits && { 'transaction.boundary': 'each sender would wait for the end of the interval: use poll' }),
    };
  },
  async *read({ config, properties, log, signal, clock }) {
    const inbox = new Inbox(config['webhook.max.pending.requests'], config['webhook.timeout.ms'], clock);
    const { timers } = createNodeRuntime();
    const options = { values: config, properties, defaultPort: 0, logger: log, timers };
    const routesAuthenticate = config['webhook.signature.secret'] !== undefined;
    const server = await RestServer.listen({ ...options, routesAuthenticate });
    const handle = async (request: HttpRequest) => ({
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(await inbox.deliver(() => readRequest(request, config))),
    });
    try {
      server.add([{ method: 'POST', path: config['webhook.path'], handle }]);
      for (;;) yield await inbox.take(signal);
    } finally {
      await server.close();
    }
  },
});

async function readRequest(request: HttpRequest, config: Config): Promise<SourceRecord[]> {
  const body = await request.bytes();
  const header = (name: string): string | undefined => request.headers[name.toLowerCase()]?.toString();
  const { 'webhook.signature.secret': secret, 'webhook.signature.header': signatureHeader } = config;
  if (secret !== undefined && !isSigned(body, secret, header(signatureHeader))) {
    throw new HttpError(401, `the header ${signatureHeader} does not have the signature of the body`);
  }
  if (!isUtf8(body)) throw new HttpError(400, 'the body is not uncompressed UTF-8 text');
  let records: SourceRecord[];
  try {
    records = recordsOf(body.toString(), config);
  } catch (error) {
    throw new HttpError(400, (error as Error).message);
  }
  if (records.length > recordsMax) throw new HttpError(413, `the body has more than ${recordsMax} records`);
  const headers = config['webhook.headers'].flatMap((key) => {
    const value = header(key);
    return value === undefined ? [] : [{ key, value: Buffer.from(value, 'latin1') }];
  });
  return records.map((record) => ({ ...record, headers }));
}

function isSigned(body: Uint8Array, secret: string, signature = ''): boolean {
  const expected = createHmac('sha256', secret).update(body).digest();
  const text = signature.replace(/^sha256=/, '');
  const given = Buffer.from(text, text.length === 2 * expected.length ? 'hex' : 'base64');
  return given.length === expected.length && timingSafeEqual(given, expected);
}
