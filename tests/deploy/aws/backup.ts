/** The bucket and the instance profiles of a cluster with a backup. moto stores policies, but does not enforce them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Results } from '../part.ts';
import { type Account, own, type Resources, tagOf } from './account.ts';
import { checkEqual } from './resources.ts';

const up = 'aws-resources.yml';
const role = 'naru-ap-northeast-2-naru-backup';
const settings = {
  aws_coordinators: 1,
  aws_node_ids: [1],
  aws_service_ids: [11],
  aws_instance_profile: 'connect',
  aws_backup_bucket: 'saved',
};

/** The account must have the foreign resources, and no cluster. */
export async function checkBackupResources(account: Account, results: Results): Promise<void> {
  const before = await account.act('list');
  const inventory = readFileSync(account.inventory, 'utf8');
  const runConnectOn = (id: number): void =>
    writeFileSync(account.inventory, inventory.replace(/# connect: .*/, `connect: node_id | int == ${id}`));
  const foreign = await account.attempt(up, { ...settings, aws_backup_bucket: 'foreign' });
  results.check('a foreign bucket is refused', foreign.reason.includes('lacks the tag'), foreign.reason);
  checkEqual('the refused run created nothing', await account.act('list'), before, results);

  runConnectOn(11);
  await account.play(up, settings);
  const created = await account.act('list');
  checkCreated(created, results);
  const { changed, output } = await account.play(up, settings);
  results.check('a second run with a bucket reports no change', changed === 0, `${changed} changes`);
  const withoutEndpoint = await account.attempt(up, { ...settings, aws_s3_endpoint: false });
  const warns = [output, withoutEndpoint.output].map((text) => text.includes('through the NAT gateway'));
  results.check('only a bucket behind the NAT gateway causes a warning', `${warns}` === 'false,true', `${warns}`);

  await account.play(up, { ...settings, aws_backup_bucket: 'foreign', aws_backup_read_only: true });
  const granted = (await account.act('list')).roles[role]?.join();
  const reading = 's3:ListBucket on arn:aws:s3:::foreign,s3:GetObject on arn:aws:s3:::foreign/*';
  results.check('the brokers of a rehearsal may only read', granted === reading, granted);

  runConnectOn(1);
  const { reason } = await account.attempt(up, settings);
  results.check("Connect on a broker's host is refused", reason.includes('Connect must not run on node-1.'), reason);

  await account.play('aws-down.yml', { ...settings, delete_all_data_of: 'naru' });
  const kept = { ...before, buckets: created.buckets };
  checkEqual('aws-down.yml keeps the bucket, and nothing else', await account.act('list'), kept, results);
}

function checkCreated({ buckets, roles, profiles, instances, volumes }: Resources, results: Results): void {
  const expect = (what: string, actual: unknown, expected: unknown): void =>
    results.check(what, isDeepStrictEqual(actual, expected), JSON.stringify(actual));
  expect('the bucket is private', Object.values(buckets.saved?.blocks ?? {}), [true, true, true, true]);
  expect('the bucket is versioned', buckets.saved?.versioning, 'Enabled');
  expect(
    'only deleted objects expire',
    buckets.saved?.rules?.map((rule) => ({ ...rule.Expiration, ...rule.NoncurrentVersionExpiration })),
    [{ ExpiredObjectDeleteMarker: true, NoncurrentDays: 14 }],
  );
  expect(
    'the brokers may only list, read, write and delete objects',
    profiles[role]?.flatMap((name) => roles[name]),
    ['s3:ListBucket on arn:aws:s3:::saved', 's3:GetObject s3:PutObject s3:DeleteObject on arn:aws:s3:::saved/*'],
  );
  expect(
    "neither the bastion nor Connect's host has the brokers' profile",
    [0, 1, 11].map((id) => own(instances, id)[0]?.IamInstanceProfile?.Arn.split('/')[1]),
    [undefined, role, 'connect'],
  );
  expect(
    "only the broker's host has data volumes",
    [1, 11].map((id) => own(volumes, id).filter((volume) => tagOf(volume, 'volume')).length),
    [2, 0],
  );
}
