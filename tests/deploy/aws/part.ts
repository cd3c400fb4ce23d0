import { join } from 'node:path';
import { type Age, type Ansible, installAnsible } from '../ansible/versions.ts';
import { editResources } from '../edits/scenarios.ts';
import { checkMachine, World } from '../hosts/world.ts';
import type { Part, Results } from '../part.ts';
import { Account, installMoto } from './account.ts';
import { checkBackupResources } from './backup.ts';
import { checkDeployment } from './deployment.ts';
import { checkResources } from './resources.ts';

export const parts: readonly Part[] = [
  ...(['oldest', 'newest'] as const).map(
    (age): Part => ({
      name: age === 'oldest' ? 'aws' : 'aws-newest-ansible',
      run: (results, form) =>
        withAccount(results, age, async (account, world) => {
          await addKey(account, world);
          await checkResources(account, form, results);
          if (form === 'whole') await checkBackupResources(account, results);
        }),
    }),
  ),
  {
    name: 'aws-hosts',
    run: (results) => withAccount(results, 'newest', (account, world) => checkDeployment(account, world, results)),
  },
  {
    name: 'aws-edits',
    run: (results) =>
      withAccount(results, 'newest', async (account, world) => {
        await addKey(account, world);
        await editResources(account, results);
      }),
  },
];

async function addKey(account: Account, world: World): Promise<void> {
  const key = join(world.folder, 'key');
  await world.must('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key);
  account.variables.aws_ssh_key = key;
}

async function withAccount(
  results: Results,
  age: Age,
  scenario: (account: Account, world: World) => Promise<void>,
): Promise<void> {
  let ansible: Ansible;
  let moto: string;
  try {
    await checkMachine(['curl', 'ssh-keygen']);
    ansible = await installAnsible(age, 'aws');
    moto = await installMoto();
  } catch (error) {
    return results.skip('the playbooks for AWS', (error as Error).message);
  }
  results.say(`using ansible-core ${ansible.version} with moto, and no real AWS account`);
  const world = await World.open();
  try {
    const account = new Account(world, ansible, results);
    await account.start(moto);
    await scenario(account, world);
  } finally {
    await world.close();
  }
}
