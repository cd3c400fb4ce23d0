// Tries ports without credentials, and prints what they grant. second-host.system.test.ts runs it on its second host.
import { readFileSync } from 'node:fs';
import { Client } from '@naru/client';
import { coordinatorStatus } from '@naru/coordinator-client';
import { encryptedRuntime } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { consoleRoutes } from '../compatibility/routes.ts';

export interface Targets {
  readonly listeners: readonly string[];
  readonly coordinators: readonly string[];
  readonly urls: readonly string[];
}

export interface Findings {
  /** The listeners and the ports of coordinators that have served a call. */
  readonly admitted: readonly string[];
  readonly responses: readonly { url: string; method: string; path: string; status: number; body: string }[];
}

const { listeners, coordinators, urls }: Targets = JSON.parse(process.argv[2] ?? '');
const plain = createNodeRuntime();
const anonymous = { authorities: readFileSync(process.env.NODE_EXTRA_CA_CERTS ?? '', 'utf8') };
const runtimes = [plain, encryptedRuntime(plain, () => anonymous)];
const admitted = new Set<string>();

const calls = runtimes.flatMap((runtime) => [
  ...coordinators.map(async (address) => {
    // The peer port has no Status, but says so only to a client that it has admitted.
    const code = await coordinatorStatus(runtime, address).then(undefined, (error) => error.code);
    if (code !== 'unavailable') admitted.add(address);
  }),
  ...listeners.flatMap((address) =>
    (['naru', 'kafka'] as const).map(async (protocol) => {
      const admin = new Client({ bootstrapServers: address, protocol, runtime, logger: false }).admin({
        defaultApiTimeoutMs: 2_000,
        requestTimeoutMs: 2_000,
      });
      await admin.describeCluster().then(
        () => admitted.add(address),
        () => {},
      );
    }),
  ),
]);

/** A route table lists its paths for an unknown path. */
async function responsesOf(url: string): Promise<Findings['responses']> {
  const listed: string[] = (await (await fetch(`${url}/unknown`)).text()).replace(/"}$/, '').match(/\/[^,\s]*/g) ?? [];
  const ofConsole = listed.includes('/console/*') ? consoleRoutes().map((route) => route.split(' ')[1] ?? '') : [];
  const responses = [];
  for (const path of new Set([...listed, ...ofConsole])) {
    for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE']) {
      const response = await fetch(url + path.replaceAll(/:\w+|\*/g, 'x'), { method, redirect: 'manual' });
      responses.push({ url, method, path, status: response.status, body: await response.text() });
    }
  }
  return responses;
}

const [responses] = await Promise.all([Promise.all(urls.map(responsesOf)), ...calls]);
const findings: Findings = { admitted: [...admitted], responses: responses.flat() };
process.stdout.write(JSON.stringify(findings), () => process.exit(0));
