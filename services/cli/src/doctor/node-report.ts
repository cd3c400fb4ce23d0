import { type Admin, KafkaError, type NodeConditions } from '@naru/client';
import { type CoordinatorStatus, coordinatorStatus } from '@naru/coordinator-client';
import type { Address, Runtime, TlsSettings } from '@naru/runtime';
import { httpRequest } from '@naru/runtime/node';

const timeoutMs = 2_000;
/** A broker first waits for the coordinators. */
const brokerTimeoutMs = 5_000;
/** The `date` header of a response has a resolution of one second, and a busy server updates it slightly late. */
const dateErrorMs = 1_500;
export const roundTripMsMax = 100;

/** What a node has said about itself. */
export interface NodeReport {
  /** For example `broker 1`. */
  readonly node: string;
  readonly conditions: NodeConditions['conditions'];
  /** The least amount by which the node's clock is ahead of this machine's clock, or behind it if negative. */
  readonly skewMs?: number;
  readonly roundTripMs?: number;
  readonly timeZoneData?: string | undefined;
}

/** Returns the reports of the broker and of the coordinators that it reaches, or the error of the call. */
export async function askBroker(admin: Admin, broker: Address): Promise<readonly NodeReport[] | KafkaError> {
  const ask = (movesOnly: boolean) => admin.describeConditions({ broker, movesOnly }, { timeoutMs: brokerTimeoutMs });
  try {
    const { nodes, timeZoneData } = await ask(false);
    const own = { timeZoneData, ...(await timed(async () => (await ask(true)).timeMs)) };
    return nodes.map(({ kind, id, conditions }, i) => ({ node: `${kind} ${id}`, conditions, ...(i === 0 && own) }));
  } catch (error) {
    if (error instanceof KafkaError) return error;
    throw error;
  }
}

export async function askCoordinator(
  runtime: Runtime,
  address: string,
): Promise<(NodeReport & { readonly status: CoordinatorStatus }) | undefined> {
  const ask = () => coordinatorStatus(runtime, address, { timeoutMs, withConditions: true });
  const status = await ask().catch(() => undefined);
  if (status === undefined) return undefined;
  const times = await timed(async () => (await ask()).health?.timeMs);
  return { node: `coordinator ${status.nodeId}`, conditions: status.health?.conditions ?? [], status, ...times };
}

/** Reads `/readyz`, which responds during startup too. Returns the reason if that fails. */
export async function askHttpPort(node: string, url: string, tls?: TlsSettings): Promise<NodeReport | Error> {
  const sentMs = Date.now();
  try {
    const request = { headers: { accept: 'application/json' }, tls, timeoutMs, responseBytesMax: 2 ** 20 };
    const { status, headers, body } = await httpRequest(new URL(`${url.replace(/\/+$/, '')}/readyz`), request);
    const conditions: unknown = body.startsWith('{') ? JSON.parse(body).conditions : undefined;
    if (!Array.isArray(conditions)) return new Error(`/readyz has returned status ${status} without conditions`);
    return { node, conditions, skewMs: leastSkew(Date.parse(headers.date ?? ''), sentMs, Date.now()) || 0 };
  } catch (error) {
    return error as Error;
  }
}

/** Repeats a slow request, because one may have waited for a busy process instead of the network. */
async function timed(
  readClock: () => Promise<number | undefined>,
): Promise<Pick<NodeReport, 'skewMs' | 'roundTripMs'>> {
  let [skewMs, roundTripMs] = [0, Infinity];
  for (let attempt = 0; attempt < 4 && roundTripMs > roundTripMsMax; attempt++) {
    const sentMs = Date.now();
    const timeMs = await readClock().catch(() => undefined);
    if (timeMs === undefined) return {};
    skewMs = leastSkew(timeMs, sentMs, Date.now(), 0);
    roundTripMs = Math.min(roundTripMs, Date.now() - sentMs);
  }
  return { skewMs, roundTripMs };
}

/** The node read its clock between `sentMs` and `receivedMs`, and reported a time that is up to `errorMs` too early. */
export function leastSkew(timeMs: number, sentMs: number, receivedMs: number, errorMs = dateErrorMs): number {
  return timeMs + errorMs < sentMs ? timeMs + errorMs - sentMs : Math.max(0, timeMs - receivedMs);
}
