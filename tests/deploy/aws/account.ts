/**
 * An AWS account that moto simulates on the loopback interface of a world. No interface leads out of a world, and the
 * programs inherit no environment, so they can neither find real credentials nor reach AWS.
 */
import { appendFileSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitUntil } from '../../harness/wait.ts';
import { ansibleEnvironment, type Played, playbookFolder, resultOf } from '../ansible/output.ts';
import { type Ansible, installPackages } from '../ansible/versions.ts';
import { addressOf } from '../hosts/host.ts';
import { cache } from '../hosts/image.ts';
import type { World } from '../hosts/world.ts';
import type { Results } from '../part.ts';

interface Tagged {
  readonly Tags?: readonly { Key: string; Value: string }[];
}

export interface Instance extends Tagged {
  readonly InstanceId: string;
  readonly SubnetId: string;
  readonly PrivateIpAddress: string;
  readonly PublicIpAddress?: string;
  readonly Placement: { AvailabilityZone: string };
  readonly IamInstanceProfile?: { Arn: string };
  readonly State: { Name: string };
}

interface Bucket {
  readonly versioning: string | null;
  readonly blocks: Readonly<Record<string, boolean>> | null;
  readonly rules: readonly { Expiration?: object; NoncurrentVersionExpiration?: object }[] | null;
}

/** The resources of the account, as far as the tests read their fields. */
export interface Resources {
  readonly image: string;
  readonly instances: readonly Instance[];
  readonly volumes: readonly (Tagged & {
    VolumeId: string;
    Encrypted: boolean;
    Attachments?: { InstanceId: string }[];
  })[];
  readonly groups: readonly (Tagged & { IpPermissions: { FromPort: number; IpRanges: { CidrIp: string }[] }[] })[];
  readonly records: readonly { Name: string; ResourceRecords: { Value: string }[] }[];
  readonly nats: readonly Tagged[];
  readonly tables: readonly { RouteTableId: string; Routes: { NatGatewayId?: string }[] }[];
  readonly endpoints: readonly (Tagged & { ServiceName: string; RouteTableIds: string[] })[];
  /** The roles of each instance profile, and the statements of each role. */
  readonly profiles: Readonly<Record<string, readonly string[]>>;
  readonly roles: Readonly<Record<string, readonly string[]>>;
  readonly buckets: Readonly<Record<string, Bucket>>;
  /** The ids of what the action `obstruct` has created. */
  readonly obstacles: readonly string[];
}

export function tagOf({ Tags }: Tagged, name: string): string | undefined {
  return Tags?.find(({ Key }) => Key === `naru:${name}`)?.Value;
}

/** Returns the resources of the cluster in the shipped inventory, or those of one of its hosts. */
export function own<T extends Tagged>(resources: readonly T[], nodeId?: number): T[] {
  const all = resources.filter((resource) => tagOf(resource, 'cluster') === 'naru');
  return nodeId === undefined ? all : all.filter((resource) => tagOf(resource, 'node-id') === String(nodeId));
}

/** Returns the Python that has moto. */
export function installMoto(): Promise<string> {
  return installPackages('moto', ['moto[ec2,route53,s3]==5.*', 'flask', 'flask-cors']);
}

const actionPort = '5001';
const timeoutMs = 1_800_000;

export class Account {
  /** A copy of the shipped inventory. */
  readonly inventory: string;
  /** The variables of every run. */
  readonly variables: Record<string, unknown> = { aws_ssh_cidrs: ['203.0.113.7/32'] };
  readonly #world: World;
  readonly #ansible: Ansible;
  readonly #results: Results;
  readonly #log: string;

  constructor(world: World, ansible: Ansible, results: Results) {
    this.#world = world;
    this.#ansible = ansible;
    this.#results = results;
    this.#log = join(cache, 'logs', `${results.part}.txt`);
    this.inventory = join(world.folder, 'aws_ec2.yml');
  }

  async start(motoPython: string): Promise<void> {
    copyFileSync(join(playbookFolder, 'aws_ec2.yml'), this.inventory);
    mkdirSync(join(this.#log, '..'), { recursive: true });
    writeFileSync(this.#log, '');
    const server = [motoPython, join(import.meta.dirname, 'moto-account.py'), actionPort, addressOf(1)];
    this.#world.start(this.#isolated(server)).process.stderr?.on('data', (text) => appendFileSync(this.#log, text));
    await waitUntil(() => this.act('list').then(Boolean, () => false), 180_000, 1_000);
    this.variables.aws_image_id = (await this.act('list')).image;
  }

  /** Performs an action of moto-account.py, and returns the resources after it. */
  async act(
    action: 'list' | 'lookalikes' | 'obstruct' | 'clear' | 'stop' | 'terminate' | 'plan',
    id = '',
  ): Promise<Resources> {
    const url = `http://127.0.0.1:${actionPort}/${action}/${id}`;
    return JSON.parse(await this.#world.must(...this.#isolated(['curl', '-sSf', '-X', 'POST', url]))) as Resources;
  }

  /** `command` is a playbook with its options. With `typed`, it runs at a terminal and receives that answer. */
  async attempt(command: string, variables: object = {}, typed?: string): Promise<Played> {
    const { playbook, python } = this.#ansible;
    const terminal = typed === undefined ? [] : [python, join(import.meta.dirname, 'answer.py'), typed];
    const options = ['-i', this.inventory, '-e', JSON.stringify({ ...this.variables, ...variables })];
    const argv = this.#isolated([...terminal, playbook, ...options, ...command.split(' ')]);
    return resultOf(await this.#world.run(argv, { cwd: playbookFolder, timeoutMs }));
  }

  /** Runs a playbook that must succeed. Throws otherwise, because the subsequent checks depend on it. */
  async play(command: string, variables: object = {}, typed?: string): Promise<Played> {
    const played = await this.attempt(command, variables, typed);
    if (!played.isGood) throw new Error(`${command}: ${played.reason} (${this.#log})`);
    this.#results.say(`${command} made ${played.changed} changes`);
    return played;
  }

  #isolated(argv: readonly string[]): string[] {
    const environment = {
      ...ansibleEnvironment,
      ANSIBLE_LOG_PATH: this.#log,
      ANSIBLE_REMOTE_TMP: '/tmp',
      ANSIBLE_TIMEOUT: '120',
      PATH: process.env.PATH,
      HOME: this.#world.folder,
      LC_ALL: 'C.UTF-8',
      AWS_ENDPOINT_URL: 'http://127.0.0.1:5000',
      AWS_ENDPOINT_URL_FREETIER: `http://127.0.0.1:${actionPort}`,
      AWS_ACCESS_KEY_ID: 'testing',
      AWS_SECRET_ACCESS_KEY: 'testing',
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    return ['env', '-i', ...Object.entries(environment).map((entry) => entry.join('=')), ...argv];
  }
}
