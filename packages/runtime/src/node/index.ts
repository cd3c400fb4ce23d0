import type { Runtime } from '../runtime.ts';
import { nodeClock } from './clock.ts';
import { nodeDisk } from './disk.ts';
import { readMachineId } from './machine-id.ts';
import { nodeNetwork, resolveAhead } from './network.ts';
import { openObjectStore } from './object-stores/open.ts';
import { nodeRandom } from './random.ts';
import { nodeStores } from './store.ts';
import { nodeTimers } from './timers.ts';
import { nodeWorkers } from './workers.ts';

export { bind, sharedPortWarning, unbind } from './bind.ts';
export { createClientRuntime } from './client-runtime.ts';
export { collectGarbage } from './collect-garbage.ts';
export { NodeConnection } from './connection.ts';
export { type HttpRequest, type HttpResponse, httpRequest } from './http-request.ts';
export { importPeer } from './import-peer.ts';
export { toNetworkError } from './network-error.ts';
export { openFilesLimit } from './open-files-limit.ts';
export { closeToOthers, createOnlyPrivateFiles, privateFileMode } from './private-files.ts';
export { readBytes } from './read-bytes.ts';
export { stalledPeers } from './stalled-peers.ts';
export { limitThreadMemory } from './workers.ts';

/** The runtime of a node in production. */
export function createNodeRuntime(): Runtime {
  return {
    clock: nodeClock,
    timers: nodeTimers,
    random: nodeRandom,
    disk: nodeDisk,
    stores: nodeStores,
    network: nodeNetwork,
    resolveAhead,
    machineId: readMachineId(),
    workers: nodeWorkers,
    openObjectStore,
  };
}
export { ignoreInGit, ignoreNodeDirectory } from './ignore-in-git.ts';
export { isTransientS3Error } from './object-stores/s3-errors.ts';
export { chainErrors } from './tls/chain-errors.ts';
export { allowPartialTrustChain, contextOptions } from './tls/tls-context.ts';
