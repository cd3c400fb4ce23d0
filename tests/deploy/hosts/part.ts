/**
 * Real hosts with systemd on this machine, which Ansible reaches over ssh as it would on AWS. While the verifiable
 * clients write and read, hosts are restarted, upgraded, cut off and replaced.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { run } from '../../harness/processes.ts';
import type { Part, Results } from '../part.ts';
import { Cluster } from './cluster.ts';
import { openSite } from './host.ts';
import { debianImage } from './image.ts';
import { buildReleases, earlier, type Releases } from './releases.ts';
import { deploy, upgrade } from './scenarios.ts';
import { World } from './world.ts';

const tools = ['unshare', 'nsenter', 'pgrep', 'systemd-nspawn', 'mmdebstrap', 'ansible-playbook', 'ssh', 'ip'];

/** What the short form has time for, on a slow machine too. */
const shortMinutesMax = 5;

export const part: Part = {
  name: 'hosts',
  async run(results, form) {
    const work = inFreshHosts(results, (cluster) => deploy(cluster, form, results));
    if (form === 'whole') return work;
    // Nothing has to be stopped: the hosts end with this process.
    const isLate = await Promise.race([work.then(() => false), delay(shortMinutesMax * 60_000, true, { ref: false })]);
    if (isLate) results.skip(`what comes after '${results.last}'`, `the ${shortMinutesMax} minutes for it are over`);
  },
};

/** A cluster of the first release, without TLS and logins, becomes one of today's with both. */
export const upgradePart: Part = {
  name: 'upgrade',
  async run(results, form) {
    if (form === 'short') return;
    await inFreshHosts(results, (cluster, { version }) => upgrade(cluster, version, results), earlier.version);
  },
};

/** `version`: what the cluster runs first; default: today's. */
async function inFreshHosts(
  results: Results,
  scenario: (cluster: Cluster, releases: Releases) => Promise<void>,
  version?: string,
): Promise<void> {
  let image: string;
  try {
    await checkMachine();
    image = await debianImage((line) => results.say(line));
  } catch (error) {
    results.skip('systemd hosts', (error as Error).message);
    return;
  }
  results.say('builds the release');
  const releases = await buildReleases(version === earlier.version);
  if (releases.earlierRefused !== undefined) {
    results.skip('rolling upgrade', releases.earlierRefused);
    return;
  }
  const world = await World.open();
  try {
    const site = await openSite(world, image, 3);
    await scenario(new Cluster(site, releases, version ?? releases.version, results), releases);
  } finally {
    await world.close();
  }
}

/** Throws with the reason if this machine does not allow hosts. */
async function checkMachine(): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error('only root may create namespaces and mounts');
  const { stdout } = await run('sh', [
    '-c',
    'for tool; do command -v "$tool" > /dev/null || echo "$tool"; done',
    'sh',
    ...tools,
  ]);
  if (stdout !== '') throw new Error(`not installed: ${stdout.trim().split('\n').join(', ')}`);
  const world = await World.open();
  await world.close();
}
