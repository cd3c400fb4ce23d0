import { closeSync, openSync, readSync } from 'node:fs';
import module from 'node:module';

/** Their binaries for Linux on arm64 kill the process if the processor lacks the atomic instructions of ARMv8.1. */
const needingAtomics = ['@node-rs/crc32', 'snappy'];

/**
 * Loads an optional native module. Returns undefined if it is not installed or does not support this machine. Uses a
 * `require` that bundlers do not follow: they would fail on a missing module, and cannot include a `.node` file.
 */
export function optionalModule(name: string): unknown {
  const isLinuxArm64 = process.platform === 'linux' && process.arch === 'arm64';
  if (isLinuxArm64 && needingAtomics.includes(name) && !hasAtomics()) return undefined;
  try {
    return module.createRequire(here())(name);
  } catch {
    return undefined;
  }
}

/** `import.meta` is empty if a bundler has converted this module to CommonJS, which has `__filename` instead. */
function here(): string {
  return (import.meta.url as string | undefined) ?? __filename;
}

/** Whether Linux reports an x64 processor without this flag. Returns false if the file does not say. */
export function lacksProcessorFlag(flag: string, cpuInfoPath: string): boolean {
  const flags = /^flags\s*:(.*)\n/m.exec(startOf(cpuInfoPath).toString('latin1'))?.[1];
  return flags !== undefined && !flags.split(' ').includes(flag);
}

/**
 * Whether Linux reports an arm64 processor with atomics. An emulator may show its host in `cpuinfo`, so the auxiliary
 * vector comes first. A process whose executable has file capabilities can read only `cpuinfo`.
 */
export function hasAtomics(vectorPath = '/proc/self/auxv', cpuInfoPath = '/proc/cpuinfo'): boolean {
  const [atHwcap, hwcapAtomics] = [16, 1 << 8];
  const vector = startOf(vectorPath);
  for (let at = 0; at + 16 <= vector.length; at += 16) {
    if (vector.readUInt32LE(at) === atHwcap) return (vector.readUInt32LE(at + 8) & hwcapAtomics) !== 0;
  }
  return /^Features\s*:.* atomics\b/m.test(startOf(cpuInfoPath).toString('latin1'));
}

/** Returns no bytes if the file cannot be read. */
function startOf(path: string): Buffer {
  // The first processor suffices, and the kernel is slow to describe all processors of a large host.
  const start = Buffer.alloc(4_096);
  try {
    const descriptor = openSync(path, 'r');
    try {
      return start.subarray(0, readSync(descriptor, start));
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return Buffer.alloc(0);
  }
}
