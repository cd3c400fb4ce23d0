import { closeSync, openSync, readSync } from 'node:fs';
import module from 'node:module';

/**
 * Loads an optional native module. Returns undefined if it is not installed or does not support this machine. Uses a
 * `require` that bundlers do not follow: they would fail on a missing module, and cannot include a `.node` file.
 */
export function optionalModule(name: string): unknown {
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
  // The first processor suffices, and the kernel is slow to describe all processors of a large host.
  const start = Buffer.alloc(4_096);
  try {
    const descriptor = openSync(cpuInfoPath, 'r');
    try {
      readSync(descriptor, start);
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return false;
  }
  const flags = /^flags\s*:(.*)\n/m.exec(start.toString('latin1'))?.[1];
  return flags !== undefined && !flags.split(' ').includes(flag);
}
