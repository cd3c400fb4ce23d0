/** Creates, grows, repairs and deletes the resources of a cluster in an account that others also use. */
import { isDeepStrictEqual } from 'node:util';
import { addressOf } from '../hosts/host.ts';
import type { Form, Results } from '../part.ts';
import { type Account, own, type Resources, tagOf } from './account.ts';

const up = 'aws-resources.yml';
const down = 'aws-down.yml';
const confirmed = { delete_all_data_of: 'naru' };

export async function checkResources(account: Account, form: Form, results: Results): Promise<void> {
  const foreign = await account.act('lookalikes');
  if (form === 'whole') await refuseBeforeCreating(account, foreign, results);
  await account.play(up);
  const created = await account.act('list');
  checkHosts(created, 3, results);
  const behindNat = created.tables.find(({ Routes }) => Routes.some(({ NatGatewayId }) => NatGatewayId))?.RouteTableId;
  const endpoints = own(created.endpoints)
    .map((one) => `${one.ServiceName} ${one.RouteTableIds}`)
    .join();
  results.check(
    'the private subnets reach S3 through an endpoint',
    endpoints === `com.amazonaws.ap-northeast-2.s3 ${behindNat}`,
    endpoints,
  );
  const sources = own(created.groups)
    .flatMap(({ IpPermissions }) => IpPermissions)
    .flatMap(({ FromPort, IpRanges }) => IpRanges.map(({ CidrIp }) => `${CidrIp} to ${FromPort}`));
  const outside = sources.filter((rule) => !rule.startsWith('10.42.0.0/16')).join();
  results.check('only SSH from the operator enters the VPC', outside === '203.0.113.7/32 to 22', outside);
  const { changed } = await account.play(up);
  results.check('a second run reports no change', changed === 0, `${changed} changes`);
  if (form === 'whole') await refuseBadInput(account, results);
  checkEqual('the repeated runs changed nothing', await account.act('list'), created, results);
  if (form === 'whole') {
    await growAndRepair(account, created, results);
    await removeHost(account, results);
    await keepSharedNetwork(account, results);
  }
  await account.play(down, {}, 'naru');
  checkEqual('aws-down.yml leaves exactly the foreign resources', await account.act('list'), foreign, results);
  if (form === 'whole') results.check('aws-down.yml can be repeated', (await account.play(down)).changed === 0);
}

export function checkEqual(what: string, actual: Resources, expected: Resources, results: Results): void {
  const kinds = Object.keys(expected) as (keyof Resources)[];
  const different = kinds.filter((kind) => !isDeepStrictEqual(actual[kind], expected[kind]));
  results.check(what, different.length === 0, different.map((kind) => JSON.stringify(actual[kind])).join('\n'));
}

function checkHosts({ instances, volumes, records }: Resources, count: number, results: Results): void {
  const actual = own(instances).map((instance) => {
    const { InstanceId, Placement, PrivateIpAddress, PublicIpAddress, State } = instance;
    const name = records.find(({ ResourceRecords }) => ResourceRecords[0]?.Value === PrivateIpAddress)?.Name;
    const disks = volumes.filter((one) => tagOf(one, 'volume') && one.Attachments?.[0]?.InstanceId === InstanceId);
    const encrypted = disks.filter(({ Encrypted }) => Encrypted).length;
    return `${name} ${State.Name} ${Placement.AvailabilityZone.at(-1)} ${PublicIpAddress ?? 'private'} ${encrypted}`;
  });
  const nodes = [...'abca'].map((zone, index) => `node-${index + 1}.naru.internal. running ${zone} private 2`);
  const isGood = isDeepStrictEqual(actual.sort(), [
    `bastion.naru.internal. running a ${addressOf(1)} 0`,
    ...nodes.slice(0, count),
  ]);
  results.check(
    `${count} private hosts in three zones have DNS names and encrypted volumes`,
    isGood,
    actual.join('; '),
  );
}

/** The zones and their instance types are those of moto's copy of the offerings of AWS. */
async function refuseBeforeCreating(account: Account, before: Resources, results: Results): Promise<void> {
  const zones = [...'abc'].map((letter) => `ap-northeast-2${letter}`);
  const cases: [what: string, variables: object, message: RegExp][] = [
    [
      'a zone without the instance type',
      { aws_instance_type: 'm6id.large', aws_zones: zones },
      /-2b does not offer m6id.large/,
    ],
    // The check of the profile follows that of the zones, so this case also shows that other zones are chosen.
    ['an unknown instance profile', { aws_instance_type: 'm6id.large', aws_instance_profile: 'absent' }, /absent/],
    ['a type with another processor', { aws_instance_type: 'm7g.large' }, /another processor than m7g.large/],
  ];
  for (const [what, variables, message] of cases) {
    const { isGood, reason } = await account.attempt(up, variables);
    results.check(`${what} is refused`, !isGood && message.test(reason), reason);
  }
  await refuseWhatCannotBeInstalled(account, results);
  checkEqual('the refused runs created nothing', await account.act('list'), before, results);
}

export async function refuseWhatCannotBeInstalled(account: Account, results: Results): Promise<void> {
  const archive = await account.attempt('aws-up.yml', { naru_releases: '/absent' });
  const isNamed = /\/absent\/naru-[\d.]+-linux-x64.tar.gz does not exist/.test(archive.reason);
  results.check('a missing archive is refused', !archive.isGood && isNamed, archive.reason);
  await account.act('plan', 'FREE');
  const { reason } = await account.attempt(up);
  results.check('a type outside the free plan is refused', /not allow m7i.large.* from .*micro/.test(reason), reason);
  await account.act('plan', 'PAID');
}

async function refuseBadInput(account: Account, results: Results): Promise<void> {
  const cases: [what: string, command: string, variables: object, message: RegExp][] = [
    ['no address for SSH', up, { aws_ssh_cidrs: [] }, /aws_ssh_cidrs must list/],
    ['another number of coordinators', up, { aws_coordinators: 1 }, /aws_coordinators set to 3/],
    ['a name that is not that of the inventory', down, { ...confirmed, cluster_name: 'naru-2' }, /only in that file/],
    ['a deletion without confirmation', down, {}, /Nothing was deleted. Enter 'naru'/],
    ['an empty id of a host', down, { ...confirmed, aws_only_node: '' }, /aws_only_node must be/],
  ];
  for (const [what, command, variables, message] of cases) {
    const { isGood, reason } = await account.attempt(command, variables);
    results.check(`${what} is refused`, !isGood && message.test(reason), reason);
  }
}

async function growAndRepair(account: Account, before: Resources, results: Results): Promise<void> {
  await account.act('terminate', own(before.instances, 2)[0]?.InstanceId);
  await account.act('stop', own(before.instances, 3)[0]?.InstanceId);
  const { reason } = await account.attempt('checks.yml --connection local');
  results.check('a terminated coordinator does not shrink the quorum', /2 of its 3.*aws-up/.test(reason), reason);
  await account.play(up, { aws_node_ids: [1, 2, 3, 4], aws_instance_profile: 'connect' });
  const after = await account.act('list');
  checkHosts(after, 4, results);
  const disksOf = ({ volumes }: Resources): string[] =>
    own(volumes, 2).flatMap((volume) => (tagOf(volume, 'volume') ? volume.VolumeId : []));
  results.check('a new instance gets the volumes of the old one', isDeepStrictEqual(disksOf(after), disksOf(before)));
  const withProfile = own(after.instances).filter((one) => one.IamInstanceProfile?.Arn.endsWith('/connect'));
  const ids = withProfile
    .map((one) => tagOf(one, 'node-id'))
    .sort()
    .join();
  results.check('old and new nodes have the instance profile, and the bastion does not', ids === '1,2,3,4', ids);
  const [is, was] = [after, before].map(({ instances }) => ({
    ...own(instances, 1)[0],
    IamInstanceProfile: undefined,
  }));
  results.check('a running instance is otherwise unchanged', isDeepStrictEqual(is, was));
}

async function removeHost(account: Account, results: Results): Promise<void> {
  const variables = { ...confirmed, aws_only_node: 4 };
  const { reason } = await account.attempt(down, variables);
  results.check('a running host is not deleted', reason.includes('id of a stopped host'), reason);
  await account.act('stop', own((await account.act('list')).instances, 4)[0]?.InstanceId);
  await account.play(down, variables);
  const after = await account.act('list');
  checkHosts(after, 3, results);
  results.check('nothing is left of the removed host', !JSON.stringify(after).includes('node-4'));
}

async function keepSharedNetwork(account: Account, results: Results): Promise<void> {
  const protectedId = own((await account.act('list')).instances, 1)[0]?.InstanceId;
  const before = await account.act('obstruct', protectedId);
  const { output } = await account.attempt(down, confirmed);
  const message = /Nothing was deleted.*/.exec(output)?.[0] ?? '';
  const unnamed = before.obstacles.filter((id) => !message.includes(id));
  results.check(
    `aws-down.yml names all ${before.obstacles.length} obstacles`,
    unnamed.length === 0,
    `${unnamed}: ${message}`,
  );
  checkEqual('it deletes nothing while there is an obstacle', await account.act('list'), before, results);
  await account.act('clear', protectedId);
  await account.play(down, { ...confirmed, aws_keep_network: true });
  const { instances, nats, obstacles } = await account.act('list');
  const isKept = instances.some(({ InstanceId }) => obstacles.includes(InstanceId)) && own(nats).length === 1;
  results.check('aws_keep_network deletes only the hosts', isKept && own(instances).length === 0);
  for (const id of obstacles) await account.act('clear', id);
}
