import { execFileSync } from 'node:child_process';
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { DiskImage, fileSystems } from './disk-image.ts';

const bytes = 16 * 1_048_576;

describe.each(fileSystems)('an image with %s', (fileSystem) => {
  const skip = !DiskImage.isAvailable(fileSystem);

  test('keeps only synced data in a power cut', { skip }, () => {
    using image = new DiskImage(bytes, fileSystem);
    const file = join(image.path, 'file');
    writeFileSync(file, 'synced', { flush: true });
    appendFileSync(file, ' and cached');
    image.cutPower();
    expect(readFileSync(file, 'utf8')).toBe('synced');
  });

  test('neither cuts nor fills another file system at its mount point', { skip }, () => {
    using image = new DiskImage(bytes, fileSystem);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'naru-chaos', image.path]);
    try {
      writeFileSync(join(image.path, 'foreign'), 'data');
      expect(() => image.cutPower()).toThrow('is not a mount of the image');
      expect(() => image.fill()).toThrow('is not a mount of the image');
      expect(readdirSync(image.path)).toEqual(['foreign']);
    } finally {
      execFileSync('umount', [image.path]);
    }
  });
});
