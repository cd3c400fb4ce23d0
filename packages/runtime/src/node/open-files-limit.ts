import { readFileSync } from 'node:fs';
import process from 'node:process';

interface Report {
  readonly userLimits?: { readonly open_files?: { readonly soft: number | 'unlimited' } };
}

let reported: number | undefined;

/**
 * Returns the number of file descriptors that this process may have open, or `Infinity` if the system sets no limit.
 * Returns undefined if the limit cannot be read now, because reading it also requires a descriptor. On Linux, another
 * process can change the limit at any time.
 */
export function openFilesLimit(): number | undefined {
  try {
    const [, soft] = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1')) ?? [];
    return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return undefined;
    reported ??= limitInReport();
    return reported;
  }
}

/** For systems without /proc. A diagnostic report takes milliseconds. */
function limitInReport(): number {
  const soft = (process.report.getReport() as Report).userLimits?.open_files?.soft;
  return typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
}
