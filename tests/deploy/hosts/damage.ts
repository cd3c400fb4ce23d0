/** Restarts brokers with a fault that no check of the inventory can see, and follows the advice of the failures. */
import { launcher } from '../../harness/processes.ts';
import type { Results } from '../part.ts';
import type { Cluster } from './cluster.ts';
import type { Host } from './host.ts';

const records = 600;
const dropIn = '/etc/systemd/system/naru-broker@.service.d';
const restartAll = '-erestart_all=true';

export async function checkDamage(cluster: Cluster, results: Results): Promise<void> {
  const { hosts, site } = cluster;
  const tool = (line: string): Promise<string> =>
    site.world.must('sh', '-ec', `PATH=$0:$PATH; ${line} "$@"`, launcher(''), ...cluster.connection('secure'));
  const fails = async (what: string, message: RegExp, name: string, ...argv: string[]): Promise<string> => {
    const { isGood, output } = await cluster.refuse(name, (text) => text, ...argv);
    results.check(what, !isGood && message.test(output), output.slice(-1_500));
    return output;
  };
  const starts = (): Promise<string[]> =>
    Promise.all(hosts.map((host) => host.must('systemctl show --property InvocationID "naru-broker@*"')));
  const restartedSince = async (before: readonly string[]): Promise<number> =>
    (await starts()).filter((id) => !before.includes(id)).length;

  await Promise.all(hosts.map((host) => host.start()));
  await cluster.play('site');
  await tool('kafka-topics.sh --create --topic single --partitions 6 --replication-factor 1');
  await tool('kafka-topics.sh --create --topic triple --partitions 3');
  await tool(`seq ${records} | sed 's/.*/&\\t&/' | kafka-console-producer.sh --topic single --property parse.key=true`);

  await Promise.all(hosts.map(misdirect));
  const before = await starts();
  const damage =
    /left its data in \/data\/naru\/broker-\d, and now uses \/data\/naru\/other.*without a leader: single/s;
  await fails('a restart on another directory stops the run', damage, 'rolling-restart');
  await fails('a repeated run stops too', damage, 'broker', restartAll);
  await fails('so does a run without a change', damage, 'broker');
  results.check('only one broker has restarted', (await restartedSince(before)) === 1);

  for (const host of hosts) await host.must(`rm -r ${dropIn}; systemctl daemon-reload`);
  await cluster.play('broker', restartAll);
  const read = await tool(`kafka-console-consumer.sh --topic single --from-beginning --max-messages ${records}`);
  results.check('the revert brings all records back', new Set(read.trim().split('\n')).size === records);

  const [first] = hosts as [Host];
  await misdirect(first);
  const advice = await fails('a second mistake is found', damage, 'broker', restartAll, '--limit', first.name);
  const consent = /add -e '(.*?)'/.exec(advice)?.[1] ?? 'no advice';
  const { output } = await cluster.play('broker', '-e', consent, '--limit', first.name);
  results.check('the advice gives up the directory', /WARNING: Partitions without a leader/.test(output), output);
  const later = await cluster.play('broker', restartAll, '--limit', first.name);
  results.check('partitions that had no leader only cause a warning', later.output.includes('WARNING: Partitions'));
}

/** Takes effect at the next start of the broker. */
async function misdirect(host: Host): Promise<void> {
  const start = '/usr/local/naru/bin/naru broker --config /etc/naru/broker-%i.properties';
  const unit = `[Service]\nExecStart=\nExecStart=${start} --override log.dirs=/data/naru/other`;
  await host.must(`mkdir ${dropIn}; echo '${unit}' > ${dropIn}/test.conf; systemctl daemon-reload`);
}
