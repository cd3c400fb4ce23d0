import { RenewableTls } from '@naru/runtime/certificates';
import { httpRequest } from '@naru/runtime/node';
import type { Command } from '../command.ts';
import { readClientSettings } from '../connection.ts';
import { clientTlsOf } from '../doctor/encrypted-connection.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';

const flags = {
  url: { kind: 'value', value: 'url', default: 'http://localhost:8083', doc: 'REST API of a Connect worker' },
  'command-config': {
    kind: 'value',
    value: 'file',
    doc: 'File with basic.auth.user.info or bearer.auth.token, and the ssl.* settings of a client',
  },
  dismiss: { kind: 'value', value: 'id', doc: 'Remove this warning from the status, and repair nothing' },
} as const;

/** Longer than the default of a worker's `rest.request.timeout.ms`, after which it explains the delay. */
const timeoutMs = 100_000;

interface Answer {
  readonly message?: string;
  readonly repairs?: readonly { readonly connector: string; readonly tables: readonly string[] }[];
}

export const command: Command<typeof flags> = {
  name: 'repair',
  summary:
    "Copies tables of a connector again, by default all, and lets sinks delete the rows that they no longer have. The connectors' statuses have a warning until that is done. See docs/connect/repair.md.",
  usage: `naru repair CONNECTOR [SCHEMA.TABLE | TOPIC …] [--url <url>]
       naru repair CONNECTOR --dismiss <id> [--url <url>]`,
  flags,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, Number.POSITIVE_INFINITY);
    const [name, ...tables] = positional;
    if (!name) throw new UsageError('missing the name of a connector');
    if (!/^https?:\/\//.test(values.url) || !URL.canParse(values.url))
      throw new UsageError('--url must begin with http:// or https://');
    const path = `/connectors/${encodeURIComponent(name)}`;
    if (values.dismiss !== undefined) {
      if (tables.length > 0) throw new UsageError('--dismiss takes no tables');
      await call(values, 'DELETE', `${path}/warnings/${encodeURIComponent(values.dismiss)}`);
      process.stdout.write(`Dismissed the warning ${values.dismiss} of ${name}.\n`);
      return 0;
    }
    const { repairs } = await call(values, 'POST', `${path}/repair`, { tables });
    if (!Array.isArray(repairs)) throw notConnect(values.url);
    for (const repair of repairs)
      process.stdout.write(
        `Requested the repair of ${repair.tables.join(', ') || 'all tables'} from ${repair.connector}.\n`,
      );
    return 0;
  },
};

const notConnect = (url: string): Error => new Error(`${url} is not a Connect worker: check --url`);

async function call(values: FlagValues<typeof flags>, method: string, path: string, body?: object): Promise<Answer> {
  const { url } = values;
  const settings = readClientSettings(values['command-config']);
  const { 'basic.auth.user.info': userInfo, 'bearer.auth.token': token } = settings;
  const authorization = userInfo ? `Basic ${Buffer.from(userInfo).toString('base64')}` : token && `Bearer ${token}`;
  const response = await httpRequest(new URL(url.replace(/\/+$/, '') + path), {
    method,
    headers: { 'content-type': 'application/json', ...(authorization && { authorization }) },
    body: body && JSON.stringify(body),
    tls: url.startsWith('https:') ? new RenewableTls(clientTlsOf(values['command-config']).values).source() : undefined,
    timeoutMs,
    responseBytesMax: 16 * 2 ** 20,
  }).catch((error: Error) => {
    throw new Error(`cannot reach the Connect worker at ${url} (${error.message}): check --url`);
  });
  if (response.status === 401) throw new Error('the worker needs valid credentials: give them with --command-config');
  let answer: Answer;
  try {
    answer = JSON.parse(response.body || '{}') ?? {};
  } catch {
    throw notConnect(url);
  }
  if (response.status < 300) return answer;
  throw answer.message ? new Error(answer.message) : notConnect(url);
}
