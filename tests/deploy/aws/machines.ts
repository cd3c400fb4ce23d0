/** Provides what moto only records: a systemd host for each instance, with its address, its names and its volumes. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { Host, type Site } from '../hosts/host.ts';
import type { World } from '../hosts/world.ts';
import { own, type Resources, tagOf } from './account.ts';

/**
 * Attaches the sparse file $0 to a free loop device, and prints the device's numbers. Because the device is detached
 * while a process of the world holds it open, the kernel releases it when the world ends.
 */
const attach = `
  set -e
  truncate --size 4G "$0"
  device=$(losetup --find --show "$0")
  exec 3< "$device"
  sleep infinity > /dev/null 2>&1 &
  losetup --detach "$device"
  stat --format '0x%t 0x%T' "$device"`;

/** Returns the major and the minor number of a new block device. Throws if this machine does not permit it. */
export async function createVolume(world: World, name: string): Promise<string> {
  return (await world.must('sh', '-c', attach, join(world.folder, name))).trim();
}

export class Machines {
  /** The hosts by node id. The bastion has the id 0. */
  readonly hosts: Host[] = [];
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Boots a host for each new instance. Only the hosts have a route to the private addresses. */
  async boot({ instances, volumes, records }: Resources): Promise<void> {
    const { world } = this.#site;
    for (const instance of own(instances)) {
      const id = Number(tagOf(instance, 'node-id'));
      if (this.hosts[id] !== undefined) continue;
      const host = new Host(this.#site, id + 1);
      this.hosts[id] = host;
      await host.start();
      // The test's own clients bypass the bastion.
      appendFileSync(join(world.folder, 'hosts'), `${host.address} ${tagOf(instance, 'host')}\n`);
      await world.must('ip', '-n', host.name, 'address', 'add', `${instance.PrivateIpAddress}/16`, 'dev', 'host0');
      for (const { VolumeId } of own(volumes, id).filter((volume) => tagOf(volume, 'volume'))) {
        const numbers = await createVolume(world, VolumeId);
        const device = `/dev/loop${Number(numbers.split(' ')[1])}`;
        const link = `/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_${VolumeId.replace('-', '')}`;
        await host.must(`mknod ${device} b ${numbers}; mkdir -p /dev/disk/by-id; ln -s ${device} ${link}`);
      }
    }
    const names = records.map(({ Name, ResourceRecords }) => `${ResourceRecords[0]?.Value} ${Name.slice(0, -1)}\n`);
    for (const host of this.hosts) {
      await host.must(`echo "127.0.0.1 localhost ${host.name}\n${names.join('')}" > /etc/hosts`);
      await host.must('install -D /dev/null /var/lib/cloud/instance/boot-finished');
    }
  }
}
