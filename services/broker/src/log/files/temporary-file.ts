import type { Logger } from '@naru/observability';
import type { Disk, DiskFile } from '@naru/runtime';

/** Opens `name.tmp` and removes its name, so that the space is freed when the file is closed or the process ends. */
export function openTemporary(disk: Disk, name: string, logger: Logger): DiskFile {
  const path = `${name}.tmp`;
  const file = disk.openNow(path, { create: true });
  disk.remove(path).catch((err: unknown) => logger.warn({ err }, 'could not remove a temporary file'));
  return file;
}
