import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../command.ts';
import { askControl, successOf } from './control.ts';
import { httpAddress, type NodeLayout, nodesOf } from './layout.ts';

const pollMs = 500;
/** The time limit for a node to become safe to restart, and then to become ready again. */
const waitMsMax = 180_000;
const responseTimeoutMs = 10_000;

/** The response of a node's `/v1/can-restart` endpoint. */
interface RestartCheck {
  readonly canRestart: boolean;
  readonly reasons: readonly string[];
  readonly isLeader?: boolean;
  readonly isController?: boolean;
}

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
  const address = (node: NodeLayout): string => httpAddress(node, layout);
  for (const kind of ['coordinator', 'broker'] as const) {
    const left = nodesOf(layout).filter((node) => node.kind === kind);
    while (left.length > 0) {
      const next = await followerAmong(left, address);
      left.splice(left.indexOf(next), 1);
      await waitUntilAllowed(next, address(next));
      successOf(await askControl(dataDirectory, { command: 'restart', node: next.name }), dataDirectory);
      await waitUntilReady(next, address(next));
      process.stdout.write(`${next.name} has restarted\n`);
    }
  }
  return 0;
}

/** The first node that is neither leader nor controller, so that these roles move only once. */
async function followerAmong(left: readonly NodeLayout[], address: (node: NodeLayout) => string): Promise<NodeLayout> {
  for (const node of left.slice(0, -1)) {
    const { isLeader, isController } = await restartAnswer(address(node));
    if (!isLeader && !isController) return node;
  }
  return left.at(-1) as NodeLayout;
}

async function waitUntilAllowed({ name }: NodeLayout, address: string): Promise<void> {
  const endMs = performance.now() + waitMsMax;
  let shown = '';
  for (;;) {
    const { canRestart, reasons } = await restartAnswer(address);
    if (canRestart) return;
    const reason = reasons.join('; ');
    if (performance.now() > endMs) throw new CommandError(`${name} was not restarted: ${reason}`);
    if (shown === '') process.stderr.write(`${name} waits: ${reason}\n`);
    shown = reason;
    await sleep(pollMs);
  }
}

async function waitUntilReady({ name }: NodeLayout, address: string): Promise<void> {
  const endMs = performance.now() + waitMsMax;
  for (;;) {
    const response = await get(`http://${address}/readyz`);
    if (response?.ok) return;
    if (performance.now() > endMs) {
      const reason =
        response === undefined ? noResponse.reasons[0] : (await response.text()).trim().replaceAll('\n', '; ');
      throw new CommandError(`${name} has restarted but is not ready, so no other node was restarted: ${reason}`);
    }
    await sleep(pollMs);
  }
}

async function restartAnswer(address: string): Promise<RestartCheck> {
  const response = await get(`http://${address}/v1/can-restart`);
  return response === undefined ? noResponse : ((await response.json()) as RestartCheck);
}

function get(url: string): Promise<Response | undefined> {
  return fetch(url, { signal: AbortSignal.timeout(responseTimeoutMs) }).catch(() => undefined);
}
