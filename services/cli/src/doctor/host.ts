import { storeFindings } from './certificates.ts';
import { examineDisks } from './disk.ts';
import type { Examination, Finding } from './finding.ts';
import { type NodeFile, readNodeFile } from './node-files.ts';
import { fatalErrorOf, nodeProcessOf, type ProcessView } from './node-process.ts';

const nodeMajor = 24;
/** The fractions of a limit above which usage is reported as too high. */
const openFilesShareMax = 0.7;
const memoryShareMax = 0.9;
const swappedBytesMax = 16_777_216;

/** Returns the command that starts a node, or undefined if the node need not run on this host. */
export type StartCommand = (node: NodeFile) => string | undefined;

/** Checks the nodes of this host. */
export async function examineHost(nodes: readonly NodeFile[], startOf: StartCommand): Promise<readonly Examination[]> {
  if (nodes.length === 0) return [];
  const version = process.versions.node;
  const old: Finding = {
    severity: 'warning',
    what: `this is Node ${version}`,
    why: `nodes are tested and measured with Node ${nodeMajor}.`,
    remedy: `install Node ${nodeMajor}, or a release archive that includes it.`,
  };
  const findings = Number(version.split('.')[0]) < nodeMajor ? [old] : [];
  return [
    { seen: [], findings, notChecked: [] },
    ...nodes.map((node) => examineNode(node, startOf)),
    ...(await examineDisks(nodes)),
  ];
}

export function readNode(path: string): NodeFile | Finding {
  try {
    return readNodeFile(path);
  } catch (error) {
    const what = `a node cannot start with ${path}: ${(error as Error).message}`;
    const remedy = 'correct the file; docs/operations/configuration.md explains its format.';
    return { severity: 'error', what, why: 'the node exits immediately.', remedy };
  }
}

function examineNode(node: NodeFile, startOf: StartCommand): Examination {
  const running = nodeProcessOf(node);
  const findings = storeFindings(node.name, node.tls, Date.now());
  if (running !== undefined) {
    return { seen: [], findings: [...findings, ...processFindings(node, running)], notChecked: [] };
  }
  const command = startOf(node);
  if (command === undefined) {
    return { seen: [], findings, notChecked: [`the process of ${node.name}, which does not run on this host`] };
  }
  const error = fatalErrorOf(node);
  const down: Finding = {
    severity: 'error',
    what: `${node.name} is not running${error ? `; it has exited with: ${error}` : ''}`,
    why: 'the cluster survives fewer failures, and other findings may follow from this one.',
    remedy: `${error ? 'remove the cause, such as a failed disk, and ' : ''}start the node, with its service manager if it has one.`,
    command,
  };
  return { seen: [], findings: [down, ...findings], notChecked: [] };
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
  if (running.isStopped) {
    findings.push({
      severity: 'error',
      what: `${name} is suspended by a signal such as SIGSTOP or Ctrl-Z`,
      why: 'it keeps its ports open, but responds to nothing.',
      remedy: 'resume its process.',
      command: `kill -CONT ${running.pid}`,
    });
  }
  const isShort = (max: number): boolean => openFiles > openFilesShareMax * max || openFiles + connectionsMax > max;
  if (openFilesMax !== undefined && isShort(openFilesMax)) {
    findings.push({
      severity: 'warning',
      what: `${name} may open ${openFilesMax} files and sockets, and has ${openFiles} open${connectionsMax > 0 ? `; max.connections allows ${connectionsMax} connections more` : ''}`,
      why: 'at the limit it accepts no connections and cannot open logs.',
      remedy:
        'raise the limit to 100000: LimitNOFILE= in the systemd unit, or ulimit -n before the start. Root can raise it at once.',
      command: `prlimit --pid ${running.pid} --nofile=${Math.max(100_000, 2 * (openFiles + connectionsMax))}`,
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
