import { storeFindings } from './certificates.ts';
import { coordinators } from './cluster-findings.ts';
import { examineDisks } from './disk.ts';
import type { Examination, Finding } from './finding.ts';
import { type NodeFile, readNodeFile } from './node-files.ts';
import { nodeProcessIn, type ProcessView } from './node-process.ts';

const nodeMajor = 24;
/** The fractions of a limit above which usage is reported as too high. */
const openFilesShareMax = 0.7;
const memoryShareMax = 0.9;
const swappedBytesMax = 16_777_216;

/** Checks the nodes on this host that use these properties files. */
export async function examineHost(files: readonly string[]): Promise<readonly Examination[]> {
  const version = process.versions.node;
  const old: Finding = {
    severity: 'warning',
    what: `this is Node ${version}`,
    why: `nodes are tested and measured with Node ${nodeMajor}.`,
    remedy: `install Node ${nodeMajor}, or a release archive that includes it.`,
  };
  const read = files.map(readNode);
  const nodes = read.filter((each) => 'name' in each);
  const unusable = read.filter((each) => 'severity' in each);
  const findings = [...(Number(version.split('.')[0]) < nodeMajor ? [old] : []), ...unusable];
  return [{ seen: [], findings, notChecked: [] }, ...(await examineDisks(nodes)), ...nodes.map(examineNode)];
}

function readNode(path: string): NodeFile | Finding {
  try {
    return readNodeFile(path);
  } catch (error) {
    const what = `a node cannot start with ${path}: ${(error as Error).message}`;
    const remedy = 'correct the file; docs/operations/configuration.md explains its format.';
    return { severity: 'error', what, why: 'the node exits immediately.', remedy };
  }
}

function examineNode(node: NodeFile): Examination {
  const running = nodeProcessIn(node.nodeDirectory, node.kind);
  const members = node.members > 0 ? coordinators(node.members) : [];
  const findings = [...members, ...storeFindings(node.name, node.tls, Date.now())];
  if (running !== undefined) {
    return { seen: [], findings: [...findings, ...processFindings(node, running)], notChecked: [] };
  }
  return { seen: [], findings, notChecked: [`the process of ${node.name}, which does not run on this host`] };
}

function processFindings({ name, connectionsMax }: NodeFile, running: ProcessView): readonly Finding[] {
  const {
    openFiles = 0,
    openFilesMax,
    residentBytes = 0,
    swappedBytes = 0,
    memoryMaxBytes,
    outOfMemoryKills,
  } = running;
  const findings: Finding[] = [];
  const isShort = (max: number): boolean => openFiles > openFilesShareMax * max || openFiles + connectionsMax > max;
  if (openFilesMax !== undefined && isShort(openFilesMax)) {
    findings.push({
      severity: 'warning',
      what: `${name} may open ${openFilesMax} files and sockets, and has ${openFiles} open${connectionsMax > 0 ? `; max.connections allows ${connectionsMax} connections more` : ''}`,
      why: 'at the limit it accepts no connections and cannot open logs.',
      remedy: 'raise the limit to 100000: LimitNOFILE= in the systemd unit, or ulimit -n before the start.',
    });
  }
  if (swappedBytes > swappedBytesMax) {
    findings.push({
      severity: 'warning',
      what: `${mebibytes(swappedBytes)} of the memory of ${name} are swapped out`,
      why: 'the node stalls while the pages are read back, and may lose its session.',
      remedy: 'turn swap off, set vm.swappiness=1, or set MemorySwapMax=0 in the systemd unit.',
    });
  }
  const isTight = memoryMaxBytes !== undefined && residentBytes > memoryShareMax * memoryMaxBytes;
  if (memoryMaxBytes !== undefined && (isTight || outOfMemoryKills > 0)) {
    const kills = outOfMemoryKills > 0 ? `; ${outOfMemoryKills} processes under this limit were killed` : '';
    findings.push({
      severity: 'warning',
      what: `${name} uses ${mebibytes(residentBytes)} of memory and may use ${mebibytes(memoryMaxBytes)}${kills}`,
      why: 'the system kills a process that needs more than its limit.',
      remedy: 'raise MemoryMax= of the systemd unit, or the memory limit of the container.',
    });
  }
  return findings;
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 1_048_576)} MiB`;
}
