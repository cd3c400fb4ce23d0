import { obtainProgram } from '../../../connect/harness/programs.ts';
import { asAdmin } from '../harness/client-pod.ts';
import { kustomizationFile, quoted } from '../harness/operator.ts';
import { coordinators } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { checkOrders, loseVolumes, writeOrders } from './procedures.ts';

const hubAddress = '10.200.0.1';
const endpoint = `http://${hubAddress}:8333`;
const example = 's3://my-bucket/production';
const url = `${example}?region=us-east-1&endpoint=${endpoint}`;
const [accessKey, secretKey] = ['local', 'local-secret'];

export const restore: Scenario = {
  name: 'restore',
  needsOwnNodes: 'runs an S3 server next to the machines',
  async run(site) {
    const { operator, client } = site;
    await startStore(site);
    await site.install(async () => {
      operator.write('credentials', `[default]\naws_access_key_id=${accessKey}\naws_secret_access_key=${secretKey}\n`);
      await operator.kubectl('create secret generic naru-backup --from-file=credentials');
      operator.addComponents('backup');
      useAccessKeys(site);
    });
    const usual = operator.read(kustomizationFile);
    await writeOrders(site);
    await operator.follow('enableBackup', { [example]: quoted([url]) });
    await client.run(`naru backup now ${asAdmin}`);
    const exported = await operator.follow('export');

    await operator.follow('uninstall');
    await operator.follow('kustomization');
    await operator.follow('restoreComponents', { [example]: url });
    useAccessKeys(site);
    await refuseVolumesWithData(site);
    await restoreWithFirstPodLast(site);
    await checkOrders(site, 'after a restore onto empty volumes');
    site.results.check('the topics, users and ACLs are restored', (await operator.follow('export')) === exported);
    await operator.kubectl('delete pod naru-coordinator-1');
    await site.eventually('a restart does not repeat the restore', () =>
      site.haveLogged(['naru-coordinator-1'], /already restored/),
    );

    operator.write(kustomizationFile, usual);
    await site.underLoad('the removal of the component restore', () => operator.follow('rollout'));
    await client.run(`naru backup resume --force ${asAdmin}; naru backup now ${asAdmin}`);
  },
};

/** SeaweedFS, which verifies the signature of each request. */
async function startStore(site: Site): Promise<void> {
  const { operator } = site;
  const weed = await obtainProgram('weed', { conda: 'seaweedfs' });
  const identities = [{ name: 'local', credentials: [{ accessKey, secretKey }], actions: ['Admin'] }];
  operator.write('store/s3.json', JSON.stringify({ identities }));
  // Its sockets have fixed paths in /tmp, and its graceful shutdown takes half a minute.
  operator.start(`cd store
    ${quoted([weed])} -logtostderr server -dir=. -ip=${hubAddress} -ip.bind=${hubAddress} -master.telemetry=false \\
      -volume.max=100 -volume.minFreeSpace=0 -filer.localSocket=filer.sock \\
      -s3 -s3.config=s3.json -s3.port.iceberg=0 -s3.localSocket=s3.sock &
    trap "kill -KILL $!; rm -f /tmp/seaweedfs-*-grpc-{19333,18080,18888,18333}.sock" EXIT
    wait`);
  const signed = '--aws-sigv4 aws:amz:us-east-1:s3 -H x-amz-content-sha256:UNSIGNED-PAYLOAD';
  const put = `curl -sSf --noproxy '*' ${signed} -u ${accessKey}:${secretKey} -X PUT ${endpoint}/my-bucket`;
  // The first write creates the volumes of a bucket, which a broker would not wait for.
  await site.eventually('the S3 server accepts an object', async () => {
    return (await operator.attempt(`${put} || true; ${put}/ready -d ready`)).child.exitCode === 0;
  });
}

/** No pod may ask an instance's metadata service for credentials. */
function useAccessKeys({ operator }: Site): void {
  operator.addComponents('backup-keys');
  operator.patchContainers('.*', 'env/-', { name: 'AWS_EC2_METADATA_DISABLED', value: 'true' });
}

async function refuseVolumesWithData(site: Site): Promise<void> {
  const { operator } = site;
  await operator.kubectl('apply -k my-cluster');
  await site.eventually('every coordinator refuses to restore onto a volume with data', () =>
    site.haveLogged(coordinators, /is not empty|has the metadata of a cluster/),
  );
  // The brokers wait in their init containers. One that ignored SIGTERM would stay for five minutes.
  await operator.kubectl('delete -k my-cluster --cascade=foreground --timeout=4m');
  await operator.follow('deleteClaims');
}

/** The other pods must not found an empty cluster while the first coordinator has no volume. */
async function restoreWithFirstPodLast(site: Site): Promise<void> {
  const { operator } = site;
  const spec = {
    storageClassName: 'none',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
  };
  const metadata = { name: 'data-naru-coordinator-1' };
  operator.write('claim.json', JSON.stringify({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec }));
  await operator.kubectl('create -f claim.json');
  const rollout = operator.start(blockOf('rollout').code);
  await site.eventually('the other coordinators wait', () => site.haveLogged(coordinators.slice(1), /Waiting until/));
  await loseVolumes(site, ['naru-coordinator-1']);
  await operator.run(rollout);
}
