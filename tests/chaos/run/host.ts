import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isInHistory } from '../../compatibility/release-code.ts';
import { base } from '../../compatibility/releases.ts';
import { UsageError } from '../../harness/command-line.ts';
import { NamespaceNetwork } from '../../harness/faults/namespaces.ts';
import type { ChaosNetwork, NetworkKind } from '../../harness/faults/network.ts';
import { compileShim } from '../../harness/faults/preload-shim.ts';
import type { Cell } from '../cells.ts';
import { allEndpoints, allProxiedPorts } from '../cluster/chaos-cluster.ts';
import { DiskImage } from '../cluster/disk-image.ts';
import { ProxyNetwork } from '../network/proxies.ts';

/** The capabilities of this host, found by trying them. */
export interface Host {
  readonly namespaces: NamespaceNetwork | undefined;
  /** The reason why namespaces are not available. */
  readonly namespacesUnavailable: string;
  readonly shim: string | undefined;
  /** The reason why the shim is not available. */
  readonly shimUnavailable: string;
  readonly canMount: boolean;
  readonly canLimitFiles: boolean;
  /** Releases everything. */
  close(): void;
}

/** Throws a UsageError if the requested network is not available. */
export function probeHost(wanted: NetworkKind | undefined): Host {
  let namespaces: NamespaceNetwork | undefined;
  let namespacesUnavailable = 'not asked for';
  if (wanted !== 'proxies') {
    try {
      namespaces = new NamespaceNetwork(allEndpoints);
    } catch (error) {
      namespacesUnavailable = (error as Error).message.split('\n').join(' ').trim();
    }
  }
  if (wanted === 'namespaces' && namespaces === undefined) {
    throw new UsageError(`this host does not permit network namespaces: ${namespacesUnavailable}`);
  }
  // The shim is not placed in the output directory, because LD_PRELOAD cannot contain a path with a space.
  const directory = mkdtempSync(join(tmpdir(), 'naru-chaos-shim-'));
  const shim = compileShim(directory);
  const close = (): void => {
    namespaces?.close();
    rmSync(directory, { recursive: true, force: true });
  };
  return {
    namespaces,
    namespacesUnavailable,
    shim: shim.library,
    shimUnavailable: shim.refused,
    canMount: DiskImage.isAvailable('ext4'),
    canLimitFiles: spawnSync('prlimit', ['--nofile=64', 'true']).status === 0,
    close,
  };
}

/** Lines for the head of a report. */
export function describeHost({ namespaces, namespacesUnavailable, shim, shimUnavailable, canMount }: Host): string[] {
  const network =
    namespaces === undefined
      ? `user-space TCP proxies (network namespaces: ${namespacesUnavailable})`
      : `network namespaces${namespaces.canDelay ? '' : '; user-space TCP proxies for delayed messages (this kernel has no netem)'}`;
  return [
    `network: ${network}`,
    `syncs, clocks: ${shim === undefined ? `no preloaded shim (${shimUnavailable}); cells with failing or slow syncs, wrong clocks and power loss are skipped` : 'a preloaded shim'}`,
    `disks: ${canMount ? 'ext4 images for cells with a full disk or a power cut' : 'ext4 images cannot be mounted, cells with a full disk or a power cut are skipped'}`,
  ];
}

/** Returns the reason why the cell cannot run on this host, or undefined if it can. */
export function missing(cell: Cell, host: Host): string | undefined {
  if (cell.fault.needs.includes('shim') && host.shim === undefined)
    return `no preloaded shim (${host.shimUnavailable})`;
  if (cell.fault.needs.includes('mount') && !host.canMount) return 'ext4 images cannot be mounted';
  if (cell.fault.needs.includes('xfs') && !DiskImage.isAvailable('xfs')) return 'XFS images cannot be mounted';
  if (cell.fault.needs.includes('prlimit') && !host.canLimitFiles) return 'prlimit is not available';
  if (cell.fault.needs.includes('base') && !isInHistory(base)) return `the git history lacks release ${base.version}`;
  return undefined;
}

/** A network with the capabilities that the cell needs. Call `release` after the cell. */
export async function networkFor(cell: Cell, host: Host): Promise<{ network: ChaosNetwork; release: () => void }> {
  const { namespaces } = host;
  if (namespaces !== undefined && (namespaces.canDelay || !cell.fault.needs.includes('delay'))) {
    return { network: namespaces, release: () => {} };
  }
  const proxies = new ProxyNetwork(allEndpoints);
  await proxies.open(allProxiedPorts);
  return { network: proxies, release: () => proxies.close() };
}
