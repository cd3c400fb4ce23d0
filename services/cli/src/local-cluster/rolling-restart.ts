import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../command.ts';
import { askControl, successOf } from './control.ts';
import { httpAddress, type NodeLayout, nodesOf } from './layout.ts';
import { metricsHeaders } from './security-files.ts';

const pollMs = 500;
/** The time limit for a node to become safe to restart, and then to become ready again. */
const waitMsMax = 180_000;
const responseTimeoutMs = 10_000;

/** The response of a node's `/v1/can-restart` endpoint. */
export interface RestartCheck {
  readonly canRestart: boolean;
  readonly reasons: readonly string[];
  readonly isLeader?: boolean;
  readonly isController?: boolean;
}

/** Queries the HTTP port of a node. */
type Get = (node: NodeLayout, path: string) => Promise<Response | undefined>;

const noResponse: RestartCheck = { canRestart: false, reasons: ['it does not respond on its HTTP port'] };

/**
 * Restarts the nodes of a local cluster one at a time, each when the cluster can tolerate its absence. The coordinators
 * are restarted first, with their leader last, and then the brokers, with the controller last. Stops at the first node
 * that exceeds the time limit.
 */
export async function restartRolling(dataDirectory: string): Promise<number> {
  const { layout, nodes } = successOf(await askControl(dataDirectory, { command: 'status' }), dataDirectory);
  const down = nodes.filter(({ state }) => state === 'down').map(({ name }) => name);
  if (down.length > 0) {
    throw new CommandError(
      `${down.join(', ')} must be running first; start the stopped nodes with: naru cluster restart all`,
    );
  }
  const headers = metricsHeaders(dataDirectory);
  const get: Get = (node, path) =>
    fetch(`http://${httpAddress(node, layout)}${path}`, {
      headers,
      signal: AbortSignal.timeout(responseTimeoutMs),
    }).catch(() => undefined);
  for (const kind of ['coordinator', 'broker'] as const) {
    const left = nodesOf(layout).filter((node) => node.kind === kind);
    while (left.length > 0) {
      const next = await followerAmong(left, get);
      left.splice(left.indexOf(next), 1);
      await waitUntilAllowed(next, get);
      successOf(await askControl(dataDirectory, { command: 'restart', node: next.name }), dataDirectory);
      await waitUntilReady(next, get);
      process.stdout.write(`${next.name} has restarted\n`);
    }
  }
  return 0;
}

/** The first node that is neither leader nor controller, so that these roles move only once. */
async function followerAmong(left: readonly NodeLayout[], get: Get): Promise<NodeLayout> {
  for (const node of left.slice(0, -1)) {
    const { isLeader, isController } = await restartAnswer(node, get);
    if (!isLeader && !isController) return node;
  }
  return left.at(-1) as NodeLayout;
}

async function waitUntilAllowed(node: NodeLayout, get: Get): Promise<void> {
  const { name } = node;
  const endMs = performance.now() + waitMsMax;
  let shown = '';
  for (;;) {
    const { canRestart, reasons } = await restartAnswer(node, get);
    if (canRestart) return;
    const reason = reasons.join('; ');
    if (performance.now() > endMs) throw new CommandError(`${name} was not restarted: ${reason}`);
    if (shown === '') process.stderr.write(`${name} waits: ${reason}\n`);
    shown = reason;
    await sleep(pollMs);
  }
}

async function waitUntilReady(node: NodeLayout, get: Get): Promise<void> {
  const { name } = node;
  const endMs = performance.now() + waitMsMax;
  for (;;) {
    const response = await get(node, '/readyz');
    if (response?.ok) return;
    if (performance.now() > endMs) {
      const reason =
        response === undefined ? noResponse.reasons[0] : (await response.text()).trim().replaceAll('\n', '; ');
      throw new CommandError(`${name} has restarted but is not ready, so no other node was restarted: ${reason}`);
    }
    await sleep(pollMs);
  }
}

async function restartAnswer(node: NodeLayout, get: Get): Promise<RestartCheck> {
  const response = await get(node, '/v1/can-restart');
  return response === undefined ? noResponse : ((await response.json()) as RestartCheck);
}
