import type { RestoredCluster } from '../../restored-cluster.ts';
import type { Observations } from '../compare.ts';
import { httpRequests, type Request, type Service } from './http-requests.ts';

/** Only the presence of these fields is compared. They have text for people, or depend on the machine or the time. */
const unstable = /\.(?:message|error|summary|warnings|problems|timestamp|ts|\w+Ms|\w*[bB]ytes|\w+PerSecond)$/;

/** Observes each response as `SERVICE #NUMBER REQUEST -> FACT`. A fact is `status`, `type` or a path such as `$.id`. */
export async function observeResponses(cluster: RestoredCluster): Promise<Observations> {
  const urls: Record<Service, string> = {
    broker: cluster.httpAddress,
    coordinator: cluster.coordinatorUrl,
    console: `${cluster.httpAddress}/console/api`,
    connect: cluster.connectUrl,
    registry: cluster.registryUrl,
  };
  const observed: Record<string, string> = {};
  let approval = '';
  for (const [service, requests] of Object.entries(httpRequests)) {
    for (const [i, { text, detail }] of requests.entries()) {
      const [method = '', path, ...words] = text.replace('PREVIEW', approval).split(' ');
      const response = await fetch(urls[service as Service] + path, {
        method,
        headers: { 'content-type': 'application/json' },
        body: words.join(' ') || null,
        redirect: 'manual',
      });
      const [type, content] = [response.headers.get('content-type') ?? '', await response.text()];
      const plain = response.ok ? content : { message: content };
      const body = type.includes('json') && /^[[{]/.test(content) ? JSON.parse(content) : plain;
      approval = JSON.stringify({ id: body.id ?? 'none', confirmation: body.confirmation ?? undefined });
      const facts = [['status', `${response.status}`], ['type', type], ...factsOf(body, '$', detail)] as const;
      for (const [name, values] of Map.groupBy(facts, ([name]) => name))
        observed[`${service} #${i} ${text} -> ${name}`] = [...new Set(values.map(([, value]) => value))]
          .sort()
          .join('|');
    }
  }
  return observed;
}

function factsOf(value: unknown, path: string, detail: Request['detail']): (readonly [string, string])[] {
  // Rates and trends appear only after the first samples.
  if (detail === 'nothing' || /\.(?:bytesIn|trend)$/.test(path)) return [];
  if (unstable.test(path)) return [[path, 'present']];
  if (typeof value !== 'object' || value === null || Object.keys(value).length === 0) {
    if (detail === 'types' && typeof value !== 'object') return [[path, typeof value]];
    const isRandomId = path.endsWith('.id') && /^[\w-]{20,}$/.test(`${value}`);
    return [[path, isRandomId ? 'ID' : JSON.stringify(value)]];
  }
  return Object.entries(value).flatMap(([name, item]) => {
    const step = Array.isArray(value) ? `[${detail === 'types' ? '' : name}]` : `.${name}`;
    return factsOf(item, path + step, detail);
  });
}
