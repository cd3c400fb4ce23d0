import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../harness/ports.ts';
import { Program } from '../../harness/processes.ts';

export const shippedFolder = join(import.meta.dirname, '../../../deploy/monitoring');

export interface Alert {
  readonly name: string;
  readonly query: string;
}

/** Alerts that a busy test machine can cause. They keep their delay, which is longer than the test. */
const alertsAboutLoad = ['NaruDiskSlow', 'NaruBrokerSlow', 'NaruBrokerBusy', 'NaruRequestsWait', 'NaruConsumersLag'];

/** A Prometheus server with the shipped configuration, but with shorter scrape intervals and alert delays. */
export class Prometheus implements AsyncDisposable {
  readonly #address: string;
  readonly #program: Program;

  private constructor(address: string, program: Program) {
    this.#address = address;
    this.#program = program;
  }

  /** `folder` has a copy of the shipped files, see `copyConfiguration`. */
  static async start(folder: string): Promise<Prometheus> {
    const address = `127.0.0.1:${await freePort()}`;
    const argv = [
      `--config.file=${join(folder, 'prometheus.yml')}`,
      `--storage.tsdb.path=${join(folder, 'data')}`,
      `--web.listen-address=${address}`,
      '--log.level=error',
    ];
    const program = new Program('prometheus', argv);
    const isReady = (): Promise<boolean> =>
      fetch(`http://${address}/-/ready`).then(
        ({ ok }) => ok,
        () => false,
      );
    await program.waitUntilReady('Prometheus', isReady);
    return new Prometheus(address, program);
  }

  /** Returns the labels of each series. Throws the message of Prometheus if it does not accept the expression. */
  async series(expression: string): Promise<Readonly<Record<string, string>>[]> {
    type ApiResponse = { readonly result: readonly { readonly metric: Readonly<Record<string, string>> }[] };
    const { result } = await this.#get<ApiResponse>('query', { query: expression });
    return result.map(({ metric }) => metric);
  }

  /** Names of the alerts that fire now or did in the last `ms`. */
  async firedAlerts(ms = 60_000): Promise<string[]> {
    const fired = await this.series(`group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[${ms}ms]))`);
    return fired.map(({ alertname = '' }) => alertname);
  }

  async alerts(): Promise<Alert[]> {
    const { groups } = await this.#get<{ groups: readonly { rules: readonly Alert[] }[] }>('rules', { type: 'alert' });
    return groups.flatMap(({ rules }) => rules);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program.kill();
  }

  async #get<T>(path: string, parameters: Readonly<Record<string, string>>): Promise<T> {
    const response = await fetch(`http://${this.#address}/api/v1/${path}?${new URLSearchParams(parameters)}`);
    const { data, error } = (await response.json()) as { data: T; error?: string };
    if (error !== undefined) throw new Error(`${parameters.query}: ${error}`);
    return data;
  }
}

export interface TestTargets {
  /** Added to the ports of the nodes. */
  readonly portOffset: number;
  /** Undefined if there is no node_exporter. */
  readonly hostPort: number | undefined;
}

/** Copies the shipped files and adapts them to the cluster's ports and to short delays. */
export function copyConfiguration(folder: string, { portOffset, hostPort }: TestTargets): void {
  cpSync(shippedFolder, folder, { recursive: true });
  edit(join(folder, 'targets/local.yml'), (text) =>
    text.replaceAll(/localhost:(\d+)/g, (_, port) => `localhost:${Number(port) + portOffset}`),
  );
  const host = `- { targets: ["127.0.0.1:${hostPort}"], labels: { cluster: local } }\n`;
  if (hostPort !== undefined) writeFileSync(join(folder, 'hosts/local.yml'), host);
  // A dashboard for Kafka uses the JMX metric names. This job has its own cluster label, so that its series are not
  // added to those of the first job.
  const jmx = `
  - job_name: jmx
    params: { names: [jmx] }
    file_sd_configs: [{ files: [targets/*.yml] }]
    relabel_configs: [{ target_label: cluster, replacement: jmx }]
`;
  edit(join(folder, 'prometheus.yml'), (text) => text.replaceAll('_interval: 15s', '_interval: 1s') + jmx);
  for (const file of readdirSync(join(folder, 'rules'))) edit(join(folder, 'rules', file), withShortDelays);
}

function withShortDelays(rules: string): string {
  const alerts = rules.split(/(?=- alert: )/);
  const isAboutLoad = (alert: string): boolean =>
    alertsAboutLoad.some((name) => alert.startsWith(`- alert: ${name}\n`));
  return alerts.map((alert) => (isAboutLoad(alert) ? alert : alert.replace(/for: \w+/, 'for: 3s'))).join('');
}

function edit(file: string, change: (text: string) => string): void {
  const text = readFileSync(file, 'utf8');
  const changed = change(text);
  if (changed === text) throw new Error(`${file} no longer has what this test adapts`);
  writeFileSync(file, changed);
}
