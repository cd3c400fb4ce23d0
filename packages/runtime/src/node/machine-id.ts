import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';

/**
 * Identifies the running kernel, or returns undefined on a system without /proc. A host name and /etc/machine-id would
 * not do: clones of an image have the same ones, and the containers of one machine have different ones.
 */
export function readMachineId(): string | undefined {
  try {
    const bootId = readFileSync('/proc/sys/kernel/random/boot_id');
    return `machine-${createHash('sha256').update(bootId).digest('hex').slice(0, 12)}`;
  } catch {
    return undefined;
  }
}
