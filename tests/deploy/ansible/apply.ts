/** Runs apply.yml with the file and the variables of the manual, against a server on this machine. */
import { appendFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { freePort } from '../../harness/ports.ts';
import { launcher, runTool } from '../../harness/processes.ts';
import { Server } from '../../harness/server.ts';
import type { Form, Results } from '../part.ts';
import { applyVariablesOfManual, clusterFileOfManual } from './manual.ts';
import type { Played } from './output.ts';

type Play = (inventory: string, argv: readonly string[], env: Readonly<Record<string, string>>) => Promise<Played>;

/** One run of the playbook. Each begins with the cluster that the previous one has left. */
interface Step {
  readonly what: string;
  readonly outcome: 'changed' | 'unchanged' | 'failed';
  readonly prints: string;
  readonly file?: string | Buffer;
  readonly variables?: object;
  readonly isCheck?: boolean;
  /** Adds the variables that the previous run has suggested. */
  readonly followsAdvice?: boolean;
  /** The group into which broker.yml has put the host. */
  readonly group?: string;
}

/** A part of every password. */
const secret = 'hunter2';
const password = `${secret} "é' {{ x }} $HOME \\`;
const shorter = clusterFileOfManual.replace('2592000000', '1000');
const withPasswords = (apply_passwords: unknown) => ({ variables: { apply_passwords } });

function step(what: string, outcome: Step['outcome'], prints: string, more?: Partial<Step>): Step {
  return { what, outcome, prints, ...more };
}

const firstStep = step('applies the file', 'changed', 'Made 6 changes');
const steps: readonly Step[] = [
  step('only prints the difference with --check', 'changed', '6 changes would be made', { isCheck: true }),
  step('leaves a restored cluster alone', 'unchanged', 'ok=1 ', { variables: { is_restoring: true } }),
  firstStep,
  step('can be repeated, also in UTF-16', 'unchanged', 'No changes.', {
    file: Buffer.from(`\ufeff${clusterFileOfManual}`, 'utf16le'),
  }),
  step('sets a new password', 'changed', '~ user shop', withPasswords({ shop: `${secret}-new` })),
  step('refuses a risky change', 'failed', 'cluster.yaml:5:', { file: shorter }),
  step('predicts the refusal before a restart', 'failed', 'cluster.yaml:5:', {
    file: shorter,
    isCheck: true,
    group: 'brokers_to_restart',
  }),
  step('makes a confirmed change', 'changed', '-> 1000', {
    file: shorter,
    followsAdvice: true,
  }),
  step('works without TLS', 'changed', '+ topic plain', {
    file: 'topics: [name: plain]',
    variables: { security_stage: 0 },
  }),
  step('accepts --check on new hosts', 'changed', 'would be applied', {
    isCheck: true,
    group: 'brokers_to_start',
    variables: { apply_program: '/absent', security_dir: '/absent' },
  }),
  step('needs a cluster', 'failed', 'not installed', { variables: { apply_program: '/absent' } }),
  step('names a missing file', 'failed', 'absent.yaml is not a file', { variables: { apply_file: 'absent.yaml' } }),
  step('names the variable for a missing password', 'failed', 'from apply_passwords', {
    file: 'users: [{name: other, passwordFile: absent}]',
  }),
  step('refuses a number as a password', 'failed', 'in quotes', withPasswords({ shop: 83 })),
  step('keeps the password of admin', 'failed', 'in admin_password', withPasswords({ admin: secret })),
  step('explains an undefined password', 'failed', 'are defined', withPasswords({ shop: secret, b: '{{ absent }}' })),
];

/** `folder` has the inventory. */
export async function checkApply(play: Play, folder: string, form: Form, check: Results['check']): Promise<void> {
  const [plainPort, securePort] = [await freePort(), await freePort()];
  const security = join(folder, 'naru-security');
  await using server = await startServer(security, plainPort, securePort);
  await server.ready();
  const admin = ['--user', 'admin', '--add-config', `SCRAM-SHA-512=[password=${secret}]`];
  await runTool('kafka-configs.sh', ['--bootstrap-server', `127.0.0.1:${plainPort}`, '--alter', ...admin]);
  appendFileSync(writeClientSettings(security, 'admin', secret), '\nssl.keystore.key=must not reach the host');
  const temporary = join(folder, 'tmp');
  for (const path of [temporary, join(folder, 'host_vars')]) mkdirSync(path);
  writeFileSync(join(folder, 'host_vars/applying.yml'), applyVariablesOfManual);
  const common = {
    advertised_host: '127.0.0.1',
    broker_client_port: plainPort,
    broker_secure_client_port: securePort,
    apply_program: launcher('naru'),
    cluster_name: 'naru',
    naru_version: '0.9.1',
    security_stage: 4,
  };
  let advice = '';
  for (const each of form === 'short' ? [firstStep] : steps) {
    const { what, outcome, prints, file, variables, isCheck, followsAdvice, group } = each;
    writeFileSync(join(folder, 'cluster.yaml'), file ?? clusterFileOfManual);
    writeFileSync(join(folder, 'extra.yml'), stringify({ ...common, ...variables }));
    const inventory = ['coordinators', 'brokers', group ?? 'brokers_to_keep'].map((name) => `[${name}]\napplying\n`);
    const argv = ['apply.yml', '-vvvv', '--diff', `-e@${folder}/extra.yml`, ...(isCheck ? ['--check'] : [])];
    if (followsAdvice) argv.push('-e', advice);
    const { isGood, changed, output, warnings } = await play(inventory.join(''), argv, {
      SHOP_PASSWORD: password,
      TMPDIR: temporary,
    });
    advice = /again with -e '(.*?)'/.exec(output)?.[1] ?? '';
    const actual = !isGood ? 'failed' : changed > 0 ? 'changed' : 'unchanged';
    const problems = [
      ...(actual === outcome && output.includes(prints) ? [] : [`${actual}: ${output.slice(-1_500)}`]),
      ...output.split('\n').filter((line) => line.includes(secret)),
      ...readdirSync(temporary).map((name) => `${name} was left on the host`),
      ...warnings,
    ];
    check(`apply.yml ${what}`, problems.length === 0, problems.join('\n'));
  }
  const settings = writeClientSettings(security, 'shop', password);
  const connection = ['--bootstrap-server', `127.0.0.1:${securePort}`, '--command-config', settings];
  const { stdout, stderr } = await runTool('kafka-topics.sh', [...connection, '--list']);
  check('the user of the file can log in and sees its topic', stdout === 'orders\n', stdout + stderr);
}

async function startServer(security: string, plainPort: number, securePort: number): Promise<Server> {
  await runTool('naru', ['certificates', security, 'broker-1=127.0.0.1']);
  return new Server({
    KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${plainPort},SASL_SSL://127.0.0.1:${securePort}`,
    KAFKA_METRICS_PORT: '-1',
    KAFKA_SSL_KEYSTORE_LOCATION: join(security, 'broker-1.pem'),
    KAFKA_SASL_ENABLED_MECHANISMS: 'SCRAM-SHA-512',
    KAFKA_AUTHORIZER_CLASS_NAME: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    KAFKA_SUPER_USERS: 'User:admin;User:ANONYMOUS',
  });
}

function writeClientSettings(security: string, user: string, password: string): string {
  const lines = [
    'security.protocol=SASL_SSL',
    'sasl.mechanism=SCRAM-SHA-512',
    `sasl.username=${user}`,
    `sasl.password=${password.replaceAll('\\', '\\\\')}`,
    `ssl.truststore.location=${security}/ca.pem`,
  ];
  const path = join(security, 'client.properties');
  writeFileSync(path, lines.join('\n'));
  return path;
}
