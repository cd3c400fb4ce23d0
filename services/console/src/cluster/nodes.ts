import { RenewableTls } from '@naru/runtime/certificates';
import { httpRequest } from '@naru/runtime/node';
import type { BrokerDisk, Nodes, Problem } from '../api-types.ts';
import type { BrokerView, CoordinatorState } from '../broker-view.ts';
import { serviceSettings } from '../service-settings.ts';

const services = [
  { key: 'connect', title: 'Connect', link: '/console/connectors' },
  { key: 'schema.registry', title: 'Schema registry', link: '/console/schemas' },
] as const;

/** Collects what only the other nodes and the services know. Silence is a problem too. */
export async function describeNodes(view: BrokerView, measured: Promise<readonly BrokerDisk[]>): Promise<Nodes> {
  const [disks, coordinators, ofServices] = await Promise.all([measured, view.coordinators(), serviceProblems(view)]);
  const silent = disks.filter(({ usedBytes }) => usedBytes === null);
  const problems = [
    ...silent.map(
      ({ id }): Problem => ({
        severity: 'warning',
        text: `Broker ${id} does not respond`,
        link: `/console/brokers/${id}`,
      }),
    ),
    ...coordinators.flatMap(({ address, role, conditions }) =>
      problemsOf(
        `Coordinator at ${address}`,
        role === undefined ? [{ severity: 'warning', text: 'no response' }] : conditions,
      ),
    ),
    // All workers of a group report the same connectors.
    ...new Map(ofServices.map((problem) => [problem.text, problem])).values(),
  ];
  return { problems, disks, coordinators: coordinators.map(({ address, role }) => ({ address, role: role ?? null })) };
}

function problemsOf(node: string, conditions: CoordinatorState['conditions']): Problem[] {
  return conditions.map(({ severity, text }) => ({
    severity: severity === 'error' ? 'error' : 'warning',
    text: `${node}: ${text}`,
  }));
}

async function serviceProblems(view: BrokerView): Promise<Problem[]> {
  const asked = services.flatMap(({ key, title, link }) => {
    const { urls, truststore } = serviceSettings(view, key);
    return urls.map(async (url) =>
      problemsOf(title, await conditionsAt(url, truststore)).map((each) => ({ ...each, link })),
    );
  });
  return (await Promise.all(asked)).flat();
}

async function conditionsAt(url: string, truststore: string | undefined): Promise<CoordinatorState['conditions']> {
  try {
    const tls = /^https:/i.test(url) ? new RenewableTls({ 'ssl.truststore.location': truststore }).source() : undefined;
    const request = { headers: { accept: 'application/json' }, tls, timeoutMs: 2_000, responseBytesMax: 2 ** 20 };
    const { status, body } = await httpRequest(new URL(`${url.replace(/\/+$/, '')}/readyz`), request);
    const conditions: unknown = body.startsWith('{') ? JSON.parse(body).conditions : undefined;
    if (Array.isArray(conditions) && conditions.length > 0) return conditions;
    // Other implementations do not have this path.
    return status >= 500 ? [{ severity: 'warning', text: `not ready (status ${status})` }] : [];
  } catch (error) {
    return [{ severity: 'warning', text: (error as Error).message }];
  }
}
