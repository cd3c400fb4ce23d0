import type { Release } from '../../compatibility/releases.ts';
import { type Age, type Ansible, installAnsible } from '../ansible/versions.ts';
import { editCluster, editServices } from '../edits/scenarios.ts';
import type { Part, Results } from '../part.ts';
import { Cluster } from './cluster.ts';
import { checkDamage } from './damage.ts';
import { checkDisks } from './disks.ts';
import { hostTools, openSite } from './host.ts';
import { debianImage } from './image.ts';
import { checkMistakes } from './mistakes.ts';
import { Playbooks } from './playbooks.ts';
import { buildReleases, earlier, outdated, type Releases } from './releases.ts';
import { hostCount, Replacements } from './replacement.ts';
import { deploy, migrateToTls, upgrade, upgradeStopped } from './scenarios.ts';
import { checkMachine, World } from './world.ts';

const wholeScenarios = {
  mistakes: checkMistakes,
  damage: checkDamage,
  disks: checkDisks,
  edits: editCluster,
  'edits-services': editServices,
  'to-tls': migrateToTls,
};

/** Each scenario runs with the oldest and with the newest ansible-core. */
export const parts: readonly Part[] = (['oldest', 'newest'] as const).flatMap((age): Part[] => {
  const suffix = age === 'oldest' ? '' : '-newest-ansible';
  return [
    {
      name: `hosts${suffix}`,
      run: (results, form) => inFreshHosts(results, age, (cluster) => deploy(cluster, form, results)),
    },
    ...Object.entries(wholeScenarios).map(
      ([name, scenario]): Part => ({
        name: `${name}${suffix}`,
        async run(results, form) {
          if (form === 'whole') await inFreshHosts(results, age, (cluster) => scenario(cluster, results));
        },
      }),
    ),
    {
      name: `replacement${suffix}`,
      async run(results, form) {
        if (form === 'short') return;
        await inFreshHosts(results, age, (cluster) => new Replacements(cluster, results).all(), { size: hostCount });
      },
    },
    {
      name: `upgrade${suffix}`,
      async run(results, form) {
        if (form === 'short') return;
        const options = { first: earlier };
        await inFreshHosts(results, age, (cluster, releases) => upgrade(cluster, releases, results), options);
      },
    },
    {
      name: `upgrade-stopped${suffix}`,
      async run(results, form) {
        if (form === 'short') return;
        const options = { first: outdated };
        await inFreshHosts(results, age, (cluster, releases) => upgradeStopped(cluster, releases, results), options);
      },
    },
  ];
});

export interface HostOptions {
  /** The release that the cluster runs first. The default is the version in the manual's inventory. */
  readonly first?: Release;
  /** The number of names that resolve. The cluster has the first three, and a scenario can start further hosts. */
  readonly size?: number;
}

export async function inFreshHosts(
  results: Results,
  age: Age,
  scenario: (cluster: Cluster, releases: Releases) => Promise<void>,
  { first, size = 3 }: HostOptions = {},
): Promise<void> {
  let image: string;
  let ansible: Ansible;
  try {
    await checkMachine(hostTools);
    image = await debianImage((line) => results.say(line));
    ansible = await installAnsible(age);
  } catch (error) {
    results.skip('systemd hosts', (error as Error).message);
    return;
  }
  results.say(`using ansible-core ${ansible.version}`);
  results.say('building the release');
  const releases = await buildReleases(first);
  if (releases.earlierUnavailable !== undefined) {
    results.skip('upgrade', releases.earlierUnavailable);
    return;
  }
  const world = await World.open();
  try {
    const site = await openSite(world, image, size);
    const release = { naru_releases: releases.folder, ...(first && { naru_version: first.version }) };
    await scenario(new Cluster(site, new Playbooks(site, ansible), release, results), releases);
  } finally {
    await world.close();
  }
}
