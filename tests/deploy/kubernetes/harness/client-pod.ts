import type { Program } from '../../../harness/processes.ts';
import type { ClientHost } from '../../hosts/load.ts';
import type { Running } from '../../hosts/world.ts';
import { currentImage } from '../cluster/images.ts';
import { namespace, type Operator, quoted } from './operator.ts';

export const asAdmin = '--bootstrap-server naru:9096 --command-config certificates/admin.properties';
export const asShop = '--bootstrap-server naru:9096 --command-config certificates/shop.properties';
export const inPlaintext = '--bootstrap-server naru:9092';

/** The pod of an application. Each command is a new client, which begins at the Service. */
export class ClientPod implements ClientHost {
  readonly bin = '/usr/local/naru/bin';
  /** Each record is a request of its own, and all pods may share two cores. */
  readonly recordsPerSecond = 10;
  readonly #operator: Operator;

  constructor(operator: Operator) {
    this.#operator = operator;
  }

  /** Places the pod on the first machine, which no scenario drains or crashes. */
  async create(): Promise<void> {
    const workers = "get nodes --selector '!node-role.kubernetes.io/control-plane'";
    const nodeName = await this.#operator.kubectl(`${workers} -o 'jsonpath={.items[0].metadata.name}'`);
    const securityContext = {
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    };
    const container = {
      name: 'client',
      image: currentImage,
      command: ['sleep', 'infinity'],
      workingDir: '/tmp',
      env: [{ name: 'NODE_COMPILE_CACHE', value: '/tmp/cache' }],
      // A pod without a request receives almost no CPU on a busy machine.
      resources: { requests: { cpu: '100m' } },
      securityContext,
    };
    const spec = { nodeName, containers: [container] };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'client' }, spec };
    this.#operator.write('client.json', JSON.stringify(pod));
    await this.#operator.kubectl('apply -f client.json');
    await this.#operator.kubectl('wait --for=condition=Ready --timeout=5m pod/client');
  }

  /** The pod keeps this copy of the CA and the passwords, whatever happens to the Secrets. */
  async receiveCredentials(): Promise<void> {
    await this.#operator.follow('shopSettings', { 'users/shop': 'password', shop: 'admin' });
    await this.#operator.follow('shopSettings');
    const files = 'certificates/{ca.pem,*.properties}';
    await this.#operator.run(`tar -c ${files} | kubectl -n ${namespace} exec -i client -- tar -x`);
  }

  run(script: string): Promise<string> {
    return this.must('sh', '-ec', script);
  }

  attempt(script: string): Promise<Program> {
    return this.#operator.attempt(`kubectl -n ${namespace} exec client -- ${quoted(['sh', '-ec', script])}`);
  }

  must(...argv: string[]): Promise<string> {
    return this.#operator.kubectl(`exec client -- ${quoted(argv)}`);
  }

  start(argv: readonly string[]): Running & { stop(signal: 'KILL'): Promise<unknown> } {
    // The signal is sent inside the pod, so that kubectl still delivers the last output.
    const pidFile = `${crypto.randomUUID()}.pid`;
    const command = quoted(['sh', '-c', 'echo $$ > "$0"; exec "$@"', pidFile, ...argv]);
    const running = this.#operator.start(`kubectl -n ${namespace} exec client -- ${command}`);
    const stop = async (signal = 'TERM'): Promise<number | null> => {
      await this.run(`kill -${signal} "$(cat ${pidFile})"`);
      return (await this.#operator.attempt(running)).exited;
    };
    return { process: running.child, stop };
  }

  /** Writes the numbers from 1 to `count`, with acks=all. */
  async writeNumbers(connection: string, topic: string, count: number): Promise<void> {
    await this.run(`seq ${count} | kafka-console-producer.sh ${connection} --topic ${topic}`);
  }

  /** Whether a new consumer finds these numbers. */
  async readsNumbers(connection: string, topic: string, count: number, flags = ''): Promise<boolean> {
    const limits = `--from-beginning --max-messages ${count} --timeout-ms 120000`;
    const text = await this.run(`kafka-console-consumer.sh ${connection} --topic ${topic} ${limits} ${flags}`);
    const found = new Set(text.split('\n'));
    return Array.from({ length: count }, (_, index) => `${index + 1}`).every((number) => found.has(number));
  }
}
