// Times each built-in connector in a standalone worker, from its creation until its target is complete.
import { Client } from '@naru/client';
import { Unavailable } from '../../tests/harness/installed.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import { naruWorker, startStandalone } from '../connect-workers.ts';
import { type System, startNaru, untilQuiet } from '../systems.ts';
import { type Case, cases, type Stage } from './connectors/cases.ts';
import { drawnName } from './drawn.ts';
import { type Cost, repeated, type SurveyPart } from './timing.ts';

const countIntervalMs = 20;
const timeoutMs = 60_000;

type Site = Omit<Stage, 'size' | 'name' | 'resources'>;

function operationOf({ connector, variant }: Case): string {
  return variant === undefined ? connector : `${connector} with ${variant}`;
}

export const surveyConnectors: SurveyPart = async function* ({ isSelected, random }) {
  const selected = cases.filter((each) => isSelected(operationOf(each)));
  if (selected.length === 0) return;
  await using naru = await startNaru();
  const { bootstrapServers } = naru;
  await using client = new Client({ bootstrapServers, logger: false });
  await using worker = await startStandalone(naruWorker, {
    'bootstrap.servers': bootstrapServers,
    'key.converter': 'StringConverter',
    'value.converter.schemas.enable': 'false',
  });
  await using servers = new LastServer();
  const site: Site = { client, bootstrapServers, worker, random, serverOf: (kind) => servers.of(kind) };
  for (const each of selected) {
    const [operation, { input, sizes }] = [operationOf(each), each];
    try {
      // The first transfer loads the connector and its driver.
      await measure(each, sizes[0] as number, site, naru);
      const costs: Cost[] = [];
      for (const size of sizes) costs.push(await measure(each, size, site, naru));
      yield { operation, input, sizes, naru: costs };
    } catch (error) {
      if (error instanceof Unavailable) console.error(`Skipped ${operation}: ${error.message}`);
      else yield new Error(`${operation} failed: ${(error as Error).message}`, { cause: error });
    }
  }
};

async function measure({ connector, setUp }: Case, size: number, site: Site, naru: System): Promise<Cost> {
  const { worker, client, random } = site;
  const name = drawnName(random);
  await using resources = new AsyncDisposableStack();
  resources.defer(() => deleteTopics(client));
  const { settings, count, send } = await setUp({ ...site, size, name, resources });
  resources.defer(async () => void (await worker.request('DELETE', `/connectors/${name}`)));
  await untilQuiet(naru, 3_000, 100);
  let counted = 0;
  const isComplete = async (): Promise<boolean> => {
    counted = await count();
    return counted >= size;
  };
  const transfer = async (): Promise<void> => {
    await worker.putConnector(name, { ...settings, 'connector.class': connector });
    await send?.();
    await waitUntil(isComplete, timeoutMs, countIntervalMs);
  };
  const cost = await repeated(transfer, { pids: [worker.pid as number, ...naru.pids], durationMs: 0 });
  if (counted === size) return cost;
  throw new Error(`the target has ${counted} of ${size} items; status: ${JSON.stringify(await worker.status(name))}`);
}

/** Keeps the worker's own topics. */
async function deleteTopics(client: Client): Promise<void> {
  await using admin = client.admin();
  const names = (await admin.listTopics()).map(({ name }) => name);
  await admin.deleteTopics(names.filter((name) => !name.startsWith('connect-'))).orThrow();
}

/** Only one database or store runs at a time, because an idle one also uses the cores. */
class LastServer implements AsyncDisposable {
  #kind: unknown;
  #server: AsyncDisposable | undefined;

  async of<Server extends AsyncDisposable>(kind: { start(): Promise<Server> }): Promise<Server> {
    if (kind !== this.#kind) {
      await this[Symbol.asyncDispose]();
      this.#server = await kind.start();
      this.#kind = kind;
    }
    return this.#server as Server;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server?.[Symbol.asyncDispose]();
    [this.#kind, this.#server] = [undefined, undefined];
  }
}
