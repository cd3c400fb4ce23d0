/**
 * Checks the playbooks with the oldest and the newest ansible-core, without hosts. The tasks run on this machine,
 * and change only a temporary folder and a server of the test.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { run } from '../../harness/processes.ts';
import { read } from '../../manual/pages.ts';
import type { Part, Results } from '../part.ts';
import { checkApply } from './apply.ts';
import { directoryCases, directoryHost, writeDirectories } from './directories.ts';
import { diskCases, writeDisks } from './disks.ts';
import { inventoryOfManual, kafkaInventoryOfManual, withVariables } from './manual.ts';
import { ansibleEnvironment, type Played, playbookFolder, resultOf } from './output.ts';
import { type Ansible, installAnsible } from './versions.ts';

const timeoutMs = 300_000;

/** The directories of the first broker on a host with the `data_dirs` /a, /b and /c. */
const layouts = [
  { what: 'one broker gets all directories', brokers: 1, known: [], result: '/a,/b,/c' },
  { what: 'two brokers divide the directories', brokers: 2, known: [], result: '/a,/c' },
  { what: 'a broker keeps its directories', brokers: 3, known: ['/b/broker-1'], result: '/b,/a' },
];

/** The release on a host, and whether a node runs there. */
const upgrades = [
  { what: 'a running 0.8.0 is refused', release: '0.8.0', runs: true, result: /0.9.1 .* stop the whole cluster/ },
  { what: 'a stopped 0.8.0 is upgraded', release: '0.8.0', runs: false, result: /accepted/ },
  { what: 'a running 0.9.0 is upgraded', release: '0.9.0', runs: true, result: /accepted/ },
  { what: 'a running 0.10.0 is upgraded', release: '0.10.0', runs: true, result: /accepted/ },
];

/** The user naru exists with the id 990, and its group does not exist. */
const getent = '#!/bin/sh\n[ "$1" = passwd ] || exit 2\necho naru:x:990:100::/:\n';
const accounts = [
  { what: 'a user keeps its id by default', variables: '', result: /accepted/ },
  { what: 'the present id and a new one are accepted', variables: 'naru_uid=990 naru_gid=7', result: /accepted/ },
  { what: 'another id is refused', variables: 'naru_uid=991', result: /naru_uid is 991, but .* 990/ },
];

/** The file `installed` has `super.users=User:ops`, and the file `new` does not exist. */
const superUsers = [
  { what: 'a new broker needs admin in super.users', file: 'new', value: 'User:ops', result: /=super.users\./ },
  { what: 'a new broker accepts further super users', file: 'new', value: 'User:ops;User:admin', result: /accepted/ },
  { what: 'installed super users are accepted', file: 'installed', value: 'User:ops', result: /accepted/ },
];

export const part: Part = {
  name: 'ansible',
  async run(results, form) {
    checkShippedInventory(results);
    for (const age of ['oldest', 'newest'] as const) {
      const ansible = await installAnsible(age).catch(({ message }: Error) => {
        results.skip(`the ${age} ansible-core`, message);
      });
      if (ansible === undefined) continue;
      const folder = realpathSync(mkdtempSync(join(tmpdir(), 'naru-ansible-')));
      try {
        await checkRules(ansible, results);
        await checkHostsWithData(ansible, folder, results);
        await checkCases(ansible, folder, results);
        if (process.platform !== 'linux') results.skip('apply.yml', 'its host must run Linux');
        else
          await checkApply(play.bind(undefined, ansible, folder), folder, form, (what, ...result) =>
            results.check(`${ansible.version}: ${what}`, ...result),
          );
        if (form === 'whole') await checkDownloads(ansible, folder, results);
      } finally {
        rmSync(folder, { recursive: true });
      }
    }
  },
};

function checkShippedInventory(results: Results): void {
  const linesOf = (text: string): string => text.replaceAll(/^(#.*)?\n/gm, '');
  const shipped = linesOf(readFileSync(join(playbookFolder, 'hosts'), 'utf8'));
  results.check("the file hosts is the manual's inventory", shipped === linesOf(inventoryOfManual), shipped);
}

async function checkRules({ python, version }: Ansible, results: Results): Promise<void> {
  const problemsOf = async (...files: string[]): Promise<string> => {
    const { stdout, stderr } = await run(python, [join(import.meta.dirname, 'rules.py'), ...files], { timeoutMs });
    return `${stdout}${stderr}`;
  };
  const problems = await problemsOf(...globSync(`${playbookFolder}/{*,roles/*/!(meta)/*}.{yml,j2}`));
  results.check(`${version}: conditions, facts and privileges follow the rules`, problems === '', problems);
  const broken = await problemsOf(join(import.meta.dirname, 'broken.yml'));
  results.check(`${version}: each rule detects its violation`, broken.match(/ must /g)?.length === 7, broken);
}

/** Most conditions of checks.yml are evaluated only when the hosts have data. */
async function checkHostsWithData(ansible: Ansible, folder: string, results: Results): Promise<void> {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  };
  for (const id of [1, 2, 3]) {
    write(`${id}/broker-${id}/meta.properties`, `broker.id=${id}\ncluster.id=abc\n`);
    write(`${id}/coordinator/meta.json`, JSON.stringify({ node_id: id, cluster_id: 'naru' }));
  }
  write('release.tar.gz', '');
  const variables = {
    // This machine need not run systemd.
    ansible_facts: { service_mgr: 'systemd', architecture: 'x86_64', processor_vcpus: 1, memtotal_mb: 2000 },
    data_dirs: [`${folder}/{{ node_id }}`],
    // Inventories may refer to values that exist only for one broker.
    broker_settings: { 'log.file': '/data/naru/{{ broker_id }}.log' },
    broker_memory_max: '{{ 60 // brokers_per_host | int }}%',
    disk_free_min_mb: 1,
    naru_release: join(folder, 'release.tar.gz'),
    naru_release_sha256: createHash('sha256').digest('hex'),
    security: 'plaintext',
  };
  const argv = ['checks.yml', '--check', '-e', JSON.stringify(variables)];
  const played = await play(ansible, folder, inventoryOfManual, argv);
  const what = `${ansible.version}: checks.yml --check`;
  const hasRun = played.output.includes('Clients connect without TLS');
  results.check(`${what} accepts hosts that have data`, played.isGood && hasRun, played.reason);
  results.check(`${what} causes no warning`, played.warnings.length === 0, played.warnings.join(' '));
}

async function checkCases(ansible: Ansible, folder: string, results: Results): Promise<void> {
  const hosts = layouts.map(
    ({ brokers, known }, index) =>
      `layout-${index} brokers_per_host=${brokers} broker_known_dirs='${JSON.stringify(known)}'`,
  );
  hosts.push('[accounts]', ...accounts.map(({ variables }, index) => `account-${index} ${variables}`));
  writeFileSync(join(folder, 'installed'), 'super.users=User:ops\n');
  hosts.push('[upgrades]', ...upgrades.map(({ release, runs }, at) => `upgrade-${at} old=${release} runs=${runs}`));
  hosts.push('[settings]');
  for (const [index, { file, value }] of superUsers.entries())
    hosts.push(`settings-${index} node_id=1 installed_file=${join(folder, file)} super_users="${value}"`);
  hosts.push(writeDirectories(join(folder, 'directories')));
  const inventory = [kafkaInventoryOfManual, writeDisks(join(folder, 'disks')), '[layouts]', ...hosts].join('\n');
  writeFileSync(join(folder, 'disks/getent'), getent, { mode: 0o755 });
  const { output, warnings } = await play(ansible, folder, inventory, [join(import.meta.dirname, 'cases.yml')]);
  const check = (what: string, host: string, result: RegExp): void => {
    const message = output.split('\n').find((line) => line.includes('"msg"') && line.includes(host)) ?? output;
    results.check(`${ansible.version}: ${what}`, result.test(message), message);
  };
  const { version } = JSON.parse(read('package.json')) as { version: string };
  check('[zkhosts] are coordinators', 'zk-2.', new RegExp(`: coordinators 2 naru ${version}"`));
  check('[kafkahosts] are brokers', 'kafka-3.', new RegExp(`: brokers 3 naru ${version}"`));
  for (const [index, { what, result }] of diskCases.entries()) check(what, `disk-${index}`, result);
  for (const [index, { what, result }] of directoryCases.entries()) check(what, directoryHost(index), result);
  for (const [index, { what, result }] of accounts.entries()) check(what, `account-${index}`, result);
  for (const [index, { what, result }] of upgrades.entries()) check(what, `upgrade-${index}`, result);
  for (const [index, { what, result }] of superUsers.entries()) check(what, `settings-${index}`, result);
  for (const [index, { what, result }] of layouts.entries()) check(what, `layout-${index}`, new RegExp(`: ${result}"`));
  results.check(`${ansible.version}: the cases cause no warning`, warnings.length === 0, warnings.join(' '));
}

async function checkDownloads(ansible: Ansible, folder: string, results: Results): Promise<void> {
  const [right, wrong] = ['archive', 'other'].map((text) => createHash('sha256').update(text).digest('hex'));
  const sums: Readonly<Record<string, string>> = {
    bare: `${right}\n`,
    renamed: `${right}  dist/grafana_12.4.3_1_linux_amd64.tar.gz\n`,
    list: `${wrong}  other.tar.gz\n${right}  grafana.tar.gz\n`,
    wrong: `${wrong}\n`,
  };
  await using server = createServer(({ url = '' }, response) => response.end(sums[url.slice(1)] ?? 'archive'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const argv = [
    join(import.meta.dirname, 'downloads.yml'),
    `-eserver=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  ];
  const { reason } = await play(ansible, folder, Object.keys(sums).join('\n'), argv);
  const accepted = Object.keys(sums).filter((name) => existsSync(join(folder, `${name}.tar.gz`)));
  results.check(
    `${ansible.version}: each form of a checksum file is verified`,
    `${accepted}` === 'bare,renamed,list',
    `${accepted}: ${reason}`,
  );
}

async function play(
  ansible: Ansible,
  folder: string,
  inventory: string,
  argv: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<Played> {
  const file = join(folder, 'inventory');
  const local = { ansible_connection: 'local', ansible_become: 'false', ansible_python_interpreter: ansible.python };
  writeFileSync(file, withVariables(inventory, local));
  const env = {
    ...ansibleEnvironment,
    ...variables,
    ANSIBLE_GATHERING: 'explicit',
    ANSIBLE_PIPELINING: 'True',
    ANSIBLE_REMOTE_TMP: join(folder, 'remote'),
    PATH: [join(folder, 'disks'), process.env.PATH].join(delimiter),
  };
  return resultOf(await run(ansible.playbook, ['-i', file, ...argv], { cwd: playbookFolder, env, timeoutMs }));
}
