import { parseJaas } from '@naru/kafka-protocol';
import type { TlsSettings } from '@naru/runtime';
import { httpRequest } from '@naru/runtime/node';
import { readClientSettings } from '../connection.ts';
import { listed } from './finding.ts';
import type { NodeReport } from './node-report.ts';

interface State {
  readonly state: string;
  readonly trace?: string;
}

interface Status {
  readonly name: string;
  readonly connector: State;
  readonly tasks: readonly State[];
  readonly warnings?: readonly { readonly id: string; readonly steps: readonly { readonly text: string }[] }[];
}

interface Service {
  readonly url: string;
  readonly tls: TlsSettings | undefined;
  readonly clientSettings: string | undefined;
}

/** Whether a condition is about a connector, by the name of the condition. */
const isAffected = new Map<string, (status: Status) => boolean>([
  [
    'connectors-failing',
    ({ connector, tasks }) => [connector, ...tasks].some((one) => one.state === 'FAILED' || one.trace),
  ],
  [
    'connector-warnings',
    ({ warnings = [] }) =>
      warnings.some(
        ({ id, steps }) => id.startsWith('gap:') || steps.some(({ text }) => !text.includes(' --dismiss ')),
      ),
  ],
  ['connector-standstill', ({ warnings = [] }) => warnings.some(({ id }) => id.startsWith('standstill:'))],
]);

/** `/readyz` is public and names no connector. This adds the names if the user may list the connectors. */
export async function withConnectorNames(report: NodeReport, service: Service): Promise<NodeReport> {
  if (!report.conditions.some(({ name }) => isAffected.has(name))) return report;
  const statuses = await statusesOf(service).catch(() => []);
  const conditions = report.conditions.map((condition) => {
    const names = statuses.filter((status) => isAffected.get(condition.name)?.(status)).map(({ name }) => name);
    return names.length === 0 ? condition : { ...condition, text: `${condition.text}: ${listed(names.sort())}` };
  });
  return { ...report, conditions };
}

async function statusesOf({ url, tls, clientSettings }: Service): Promise<Status[]> {
  const target = new URL(`${url.replace(/\/+$/, '')}/connectors?expand=status`);
  const ask = (headers: Record<string, string>) =>
    httpRequest(target, { headers, tls, timeoutMs: 5_000, responseBytesMax: 2 ** 24 });
  let response = await ask({});
  // The user's password is sent only on request, and only over TLS.
  const authorization = response.status === 401 && tls && basicAuthorization(clientSettings);
  if (authorization) response = await ask({ authorization });
  if (response.status !== 200) return [];
  return Object.values<{ status?: Status }>(JSON.parse(response.body)).flatMap(({ status }) => status ?? []);
}

function basicAuthorization(clientSettings: string | undefined): string | undefined {
  const properties = readClientSettings(clientSettings);
  const options = parseJaas(String(properties['sasl.jaas.config'] ?? ''))?.options;
  const [user, password] = ['username', 'password'].map((name) => properties[`sasl.${name}`] ?? options?.get(name));
  return user && password ? `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` : undefined;
}
