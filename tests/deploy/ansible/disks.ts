/** Disks for the check in check-disk.yml. They are files, and mocks of the programs that describe disks read them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const volume = 'Amazon Elastic Block Store';
const instanceStore = 'Amazon EC2 NVMe Instance Storage';

/** The mounts, as lines of the table that lists the mount, the device and the mount point. */
const mounts = ['--kernel second /data/swapped', '--fstab second /data/swapped', '--fstab third /data/unmounted'];
const devices = {
  empty: ['', volume],
  second: ['xfs', volume],
  third: ['ext4', volume],
  local: ['', instanceStore],
  partitioned: ['gpt', volume],
};

interface DiskCase {
  readonly what: string;
  /** The entry of `format_disks`. A device that is not a path is one of `devices`, under a stable name. */
  readonly disk: { readonly device: string; readonly mount: string; readonly instance_store?: boolean };
  readonly result: RegExp;
}

const mount = '/data/new';
/** A name that the kernel has assigned to another disk or, as here, to none. */
const renamed = '/dev/nvme-renamed';

export const diskCases: readonly DiskCase[] = [
  { what: 'an empty volume is used', disk: { device: 'empty', mount }, result: /uses empty/ },
  { what: 'an instance store is rejected', disk: { device: 'local', mount }, result: /is an instance store.*by-id/ },
  {
    what: 'an instance store is used on request',
    disk: { device: 'local', mount, instance_store: true },
    result: /uses local/,
  },
  {
    what: 'a mounted disk is kept after its name has changed',
    disk: { device: renamed, mount: '/data/swapped' },
    result: /uses second/,
  },
  {
    what: 'an unmounted disk is found through fstab after its name has changed',
    disk: { device: renamed, mount: '/data/unmounted' },
    result: /uses third/,
  },
  { what: 'a disk that is mounted elsewhere is rejected', disk: { device: 'second', mount }, result: /is in use/ },
  {
    what: 'an empty disk does not displace one that is only unmounted',
    disk: { device: 'empty', mount: '/data/unmounted' },
    result: /mounts \S+third at .* names \S+empty/,
  },
  { what: 'a partitioned disk is rejected', disk: { device: 'partitioned', mount }, result: /is in use: it has gpt/ },
  { what: 'a missing disk is rejected', disk: { device: renamed, mount }, result: /does not exist.*Attach/ },
];

/** Each mock receives the device or the mount point as its last argument. */
const mocks = {
  wipefs: 'sed -n 1p "$last"',
  lsblk: '[ ! -f "$last" ] || sed -n 2p "$last"',
  findmnt: `awk -v table="$1" -v last="$last" -v folder="$(dirname "$0")/" '
    $1 == table && $3 == last { print folder $2 }
    $1 == "--kernel" && folder $2 == last { print $3 }' "$(dirname "$0")/mounts"`,
};

/** Writes the disks and the mocks. Returns the inventory group `disks`, in which the host `disk-N` has case N. */
export function writeDisks(folder: string): string {
  mkdirSync(folder);
  writeFileSync(join(folder, 'mounts'), mounts.join('\n'));
  for (const [name, lines] of Object.entries(devices)) writeFileSync(join(folder, name), lines.join('\n'));
  for (const [name, script] of Object.entries(mocks))
    writeFileSync(join(folder, name), `#!/bin/sh\nfor last; do :; done\n${script}\n`, { mode: 0o755 });
  const hosts = diskCases.map(({ disk }, index) => {
    const device = disk.device.startsWith('/') ? disk.device : join(folder, disk.device);
    // The values of an inventory are Python literals.
    return `disk-${index} disk='${JSON.stringify({ ...disk, device }).replace(':true', ':True')}'`;
  });
  return ['[disks]', ...hosts, ''].join('\n');
}
