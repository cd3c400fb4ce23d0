import { constants } from 'node:fs';
import { access, stat, statfs } from 'node:fs/promises';
import { type Examination, type Finding, listed } from './finding.ts';
import type { NodeFile } from './node-files.ts';
import { measureSync } from './sync-time.ts';

const freeShareMin = 0.1;
const syncMsMax = 20;

interface DiskUse {
  readonly node: NodeFile;
  readonly directory: string;
}

/**
 * Checks each disk once. The disks are checked sequentially, because concurrent measurements would slow each other
 * down.
 */
export async function examineDisks(nodes: readonly NodeFile[]): Promise<readonly Examination[]> {
  const results: Examination[] = [];
  const disks = new Map<number, DiskUse[]>();
  const uses = nodes.flatMap((node) => node.dataDirectories.map((directory) => ({ node, directory })));
  for (const { node, directory } of uses) {
    try {
      await access(directory, constants.W_OK);
      const { dev } = await stat(directory);
      disks.set(dev, [...(disks.get(dev) ?? []), { node, directory }]);
    } catch (error) {
      results.push({ seen: [], findings: [], notChecked: [`the disk of ${node.name}: ${(error as Error).message}`] });
    }
  }
  for (const sharing of disks.values()) results.push(await examineDisk(sharing));
  return results;
}

async function examineDisk(sharing: readonly DiskUse[]): Promise<Examination> {
  const isOnlyDisk = (node: NodeFile): boolean =>
    sharing.filter((use) => use.node === node).length === node.dataDirectories.length;
  const names = listed([
    ...new Set(sharing.map(({ node, directory }) => (isOnlyDisk(node) ? node.name : `${node.name} (${directory})`))),
  ]);
  const { directory } = sharing[0] as DiskUse;
  const { bavail, blocks } = await statfs(directory);
  const share = bavail / blocks;
  const percent = `${(100 * share).toFixed(share < freeShareMin ? 1 : 0)} % free`;
  try {
    const syncMs = await measureSync(directory);
    const findings = [
      ...(share < freeShareMin ? [nearlyFull(names, directory, percent)] : []),
      ...(syncMs > syncMsMax ? [slowSyncs(names, directory, syncMs)] : []),
    ];
    const seen = `disk of ${names}: ${percent}, a small synced write takes ${syncMs.toFixed(1)} ms`;
    return { seen: [seen], findings, notChecked: [] };
  } catch (error) {
    const full = nearlyFull(names, directory, `${percent}, and a write failed: ${(error as Error).message}`);
    return { seen: [], findings: [{ ...full, severity: 'error' }], notChecked: [] };
  }
}

function nearlyFull(names: string, directory: string, state: string): Finding {
  return {
    severity: 'warning',
    what: `the disk of ${names} is nearly full: ${directory} has ${state}`,
    why: 'on a full disk, a broker rejects records, and a coordinator works only while its reserve lasts.',
    remedy: 'enlarge the disk, or lower retention.ms or retention.bytes of large topics, which deletes records.',
  };
}

function slowSyncs(names: string, directory: string, syncMs: number): Finding {
  return {
    severity: 'warning',
    what: `syncs on the disk of ${names} are slow: ${syncMs.toFixed(0)} ms for 4 KiB in ${directory}`,
    why: 'every acknowledgement with acks=all, and every change in the coordinators, waits for a sync.',
    remedy: 'use a local SSD that no other program writes to; see docs/operations/disks.md.',
  };
}
