import { createInterface } from 'node:readline';
import type { Program } from '../../../harness/processes.ts';
import { waitUntil } from '../../../harness/wait.ts';
import { Load } from '../../hosts/load.ts';
import type { Results } from '../../part.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { asAdmin, ClientPod } from './client-pod.ts';
import { namespace, type Operator } from './operator.ts';
import { allNodes, PodHistory } from './pod-history.ts';

const waitLimitMs = 600_000;
export const naruKubernetes = `naru kubernetes -n ${namespace}`;

/** What a scenario works with: an operator, an application, and the history of the pods. */
export class Site {
  readonly results: Results;
  readonly cluster: Cluster;
  readonly operator: Operator;
  readonly client: ClientPod;
  readonly pods = new PodHistory();
  readonly #watch: Program;

  constructor(results: Results, cluster: Cluster, operator: Operator) {
    this.results = results;
    this.cluster = cluster;
    this.operator = operator;
    this.client = new ClientPod(operator);
    // Without a version, the server waits for etcd to report its progress, which an older etcd never does.
    const query = 'watch&resourceVersion=0&timeoutSeconds=7200';
    this.#watch = operator.start(`kubectl get --raw '/api/v1/namespaces/${namespace}/pods?${query}'`);
    createInterface({ input: this.#watch.child.stdout }).on('line', (line) => {
      if (/^\{"type":"(ADDED|MODIFIED|DELETED)".*\}\}$/.test(line)) this.pods.add(JSON.parse(line));
    });
  }

  /** Follows the installation. `customize` may change the files before the rollout. */
  async install(customize?: () => unknown): Promise<void> {
    const { operator } = this;
    await operator.follow('createSecrets');
    await operator.kubectl(`label --overwrite namespace ${namespace} pod-security.kubernetes.io/enforce=restricted`);
    await operator.follow('kustomization');
    await operator.follow('clusterFile');
    await customize?.();
    await operator.follow('rollout');
    await this.client.create();
    await this.client.receiveCredentials();
    this.results.say('installed');
  }

  /** Runs `work` while numbered records are written and read. No write may fail. */
  async underLoad(what: string, work: () => Promise<unknown>, connection = asAdmin): Promise<void> {
    const load = await Load.start(this.client, connection.split(' '));
    this.pods.outages.clear();
    await work();
    const faults = await load.stop();
    this.results.say(`${load.acknowledged} records were acknowledged`);
    this.checkNone(`${what}: every record is written, and is read once and in order`, faults);
    this.checkNone(`${what}: never are two brokers or two coordinators down`, this.pods.outages);
  }

  /** Records a check, and ends the scenario if `condition` does not come to hold. */
  async eventually(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    if (!(await waitUntil(condition, waitLimitMs, 3_000))) throw new Error(`timed out waiting until ${what}`);
    this.results.check(what, true);
  }

  untilUp(what: string, names: readonly string[] = allNodes): Promise<void> {
    return this.eventually(what, () => names.every((name) => this.pods.isUp(name)));
  }

  /** Checks that a running script prints a message before it ends. */
  async untilPrinted(what: string, script: Program, message: RegExp): Promise<void> {
    await waitUntil(() => message.test(script.output) || !script.isRunning, waitLimitMs, 200);
    this.checkText(what, script.output, message);
  }

  /** Returns the response of a node's HTTP port. */
  async httpGet(pod: string, path: string): Promise<string> {
    const [container, port] = pod.includes('broker') ? ['broker', 9404] : ['coordinator', 9405];
    const request = `GET ${path} HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n`;
    const get = `exec 3<> /dev/tcp/localhost/${port}; printf "${request}" >&3`;
    return this.operator.kubectl(`exec ${pod} -c ${container} -- bash -c '${get}; cat <&3'`);
  }

  /** Whether the log of every pod matches. */
  async haveLogged(names: readonly string[], message: RegExp): Promise<boolean> {
    for (const name of names) {
      const { stdout } = await this.operator.attempt(`kubectl -n ${namespace} logs ${name}`);
      if (!message.test(stdout)) return false;
    }
    return true;
  }

  checkText(what: string, text: string, expected: RegExp): void {
    this.results.check(what, expected.test(text), text.slice(-2_000));
  }

  checkNone(what: string, faults: Iterable<string>): void {
    this.results.check(what, [...faults].length === 0, [...faults].join('; '));
  }

  /** Returns the output. */
  async checkFailure(what: string, script: string | Program, message: RegExp): Promise<string> {
    const { child, output } = await this.operator.attempt(script);
    this.results.check(what, child.exitCode === 1 && message.test(output), `status ${child.exitCode}: ${output}`);
    return output;
  }

  /** Like `checkFailure`, for a command that must change nothing. */
  async checkRefusal(what: string, script: string, message: RegExp): Promise<string> {
    const fields = '{.metadata.name} {.metadata.annotations} {.spec} {.data}';
    const digest = `get statefulsets,configmaps,secrets -o 'jsonpath={range .items[*]}${fields}{end}' | sha256sum`;
    const before = await this.operator.kubectl(digest);
    const output = await this.checkFailure(what, script, message);
    this.results.check(`${what}, and nothing has changed`, (await this.operator.kubectl(digest)) === before);
    return output;
  }

  checkHistory(): void {
    this.results.check('the pods were watched until the end', this.#watch.isRunning, this.#watch.exitReason);
    this.checkNone('the kernel has killed no container for its memory', this.pods.killedForMemory);
  }
}
