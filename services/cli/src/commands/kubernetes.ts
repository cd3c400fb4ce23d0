import { parseDuration } from '@naru/runtime/units';
import { isHost } from '../certificates/request.ts';
import { consentFlags, directoriesToGiveUp } from '../check/comparison.ts';
import type { Command } from '../command.ts';
import { type FlagValues, parseFlags, rejectFlags, UsageError, wholeNumber } from '../flags.ts';
import { type Again, againWith, whileInterruptible } from '../kubernetes/advice.ts';
import { Kubectl } from '../kubernetes/kubectl.ts';
import { rollOut } from '../kubernetes/rollout.ts';
import { runInPod } from '../kubernetes/run-in-pod.ts';
import { type SecretOptions, updateSecrets } from '../kubernetes/secrets.ts';
import { startNodes, stopNodes } from '../kubernetes/stopped-nodes.ts';
import type { Target } from '../kubernetes/waiting.ts';

const flags = {
  namespace: { kind: 'value', value: 'name', required: true, doc: 'The namespace of the cluster; also -n' },
  context: { kind: 'value', value: 'name', doc: "A context of kubectl (default: kubectl's current context)" },
  timeout: { kind: 'value', value: 'duration', doc: 'How long to wait for one pod, such as 90s or 2h (default: 30m)' },
  restart: { kind: 'switch', doc: 'rollout: also restart the pods that are up to date' },
  'give-up': { ...consentFlags['give-up'], doc: 'rollout: nodes may leave their data in these directories behind' },
  'accept-damage': { kind: 'switch', doc: 'rollout: continue although the damage of an earlier rollout remains' },
  force: { kind: 'switch', doc: 'stop: also if this interrupts the cluster' },
  dir: { kind: 'value', value: 'directory', doc: 'secrets: the local copy of the Secrets (default: certificates)' },
  reuse: { kind: 'switch', doc: "secrets: use the passwords and keys in another cluster's --dir, as for a restore" },
  user: { kind: 'list', value: 'name', doc: 'secrets: create a password in the Secret naru-users' },
  brokers: {
    kind: 'value',
    value: 'count',
    doc: 'secrets: the planned number of brokers (default: those that exist, or 3)',
  },
  domain: { kind: 'list', value: 'name', doc: "secrets: add broker-N.DOMAIN to the brokers' certificates" },
  days: { kind: 'value', value: 'days', doc: 'secrets: the validity period of new certificates (default: 730)' },
  renew: { kind: 'switch', doc: 'secrets: also renew the certificates that do not expire soon' },
  'replace-ca': { kind: 'switch', doc: 'secrets: install the CA of --dir, or a new CA if --dir has none' },
  'local-ca-key': { kind: 'switch', doc: 'secrets: do not store the key of the CA in the Secret naru-ca' },
  'without-certificates': { kind: 'switch', doc: 'secrets: create only passwords, as for cert-manager' },
} as const;

type Values = FlagValues<typeof flags>;
type FlagName = keyof typeof flags;

interface Action {
  readonly flags: readonly FlagName[];
  /** The required positional arguments. */
  readonly required?: readonly string[];
  readonly operandsMax?: number;
  /** A number is the exit status. */
  run(target: Target, operands: readonly string[], values: Values): Promise<number> | Promise<void>;
}

const certificateFlags = ['brokers', 'domain', 'days', 'renew', 'replace-ca', 'local-ca-key'] as const;

const actions: Readonly<Record<string, Action>> = {
  secrets: {
    flags: ['dir', 'reuse', 'user', 'without-certificates', ...certificateFlags],
    operandsMax: 0,
    run: ({ kubectl, again }, _, values) => {
      const advice = (): string => `The Secrets listed above are complete. To continue, run:${again()}`;
      return whileInterruptible(kubectl, advice, () => updateSecrets(kubectl, secretOptionsOf(values, again)));
    },
  },
  rollout: {
    flags: ['restart', 'timeout', 'give-up', 'accept-damage'],
    operandsMax: 1,
    run: (target, [directory], values) =>
      rollOut(target, directory, values.restart, {
        givenUp: directoriesToGiveUp(values['give-up']),
        acceptsDamage: values['accept-damage'],
      }),
  },
  stop: {
    flags: ['force', 'timeout'],
    required: ['POD'],
    run: (target, pods, { force }) => stopNodes(target, pods, force),
  },
  start: { flags: ['timeout'], run: startNodes },
  run: {
    flags: [],
    required: ['POD', 'COMMAND'],
    run: ({ kubectl }, [pod = '', ...words]) => runInPod(kubectl, pod, words),
  },
};

export const command: Command<typeof flags> = {
  name: 'kubernetes',
  summary: 'Operates a cluster of the manifests in deploy/k8s, with your kubectl. See docs/operations/kubernetes.md.',
  usage: `naru kubernetes -n NAMESPACE ACTION

  secrets                   Creates the missing certificates and passwords, and renews certificates
  rollout [KUSTOMIZATION]   Checks and applies the manifests, and restarts each outdated pod when that is safe
  stop POD ...              Stops nodes, and keeps their volumes accessible in the container 'stopped'
  start [POD ...]           Starts these nodes, or all stopped nodes
  run POD -- COMMAND        Runs a command of naru with the settings of a node, such as: coordinator status`,
  flags,
  actions: Object.keys(actions),
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, Number.POSITIVE_INFINITY);
    const [name = '', ...operands] = positional;
    const action = Object.hasOwn(actions, name) ? actions[name] : undefined;
    if (action === undefined) {
      const problem = name === '' ? 'an action is missing' : `unknown action '${name}'`;
      throw new UsageError(`${problem}; the actions are ${Object.keys(actions).join(', ')}`);
    }
    const { required = [], operandsMax = operands.length } = action;
    if (operands.length < required.length) throw new UsageError(`${required[operands.length]} is missing`);
    if (operands.length > operandsMax) throw new UsageError(`unexpected argument '${operands[operandsMax]}'`);
    const others = Object.values(actions).flatMap((each) => each.flags.filter((flag) => !action.flags.includes(flag)));
    rejectFlags(values, others, `to 'naru kubernetes ${name}'`);
    return (await action.run(await targetOf(positional, values), operands, values)) ?? 0;
  },
};

async function targetOf(words: readonly string[], { namespace, context, ...others }: Values): Promise<Target> {
  const { timeout = '30m' } = others;
  // For an empty name, kubectl would use its current namespace or context.
  if (!/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(namespace))
    throw new UsageError(`--namespace must have up to 63 lowercase letters, digits and '-', not '${namespace}'`);
  if (context === '') throw new UsageError('--context must not be empty');
  const timeoutMs = parseDuration(timeout);
  if (timeoutMs === undefined)
    throw new UsageError(`--timeout must be a duration such as 90s, 10m or 2h, not '${timeout}'`);
  const kubectl = await Kubectl.open(namespace, context);
  return { kubectl, timeoutMs, again: againWith(kubectl, words, others) };
}

function secretOptionsOf(values: Values, again: Again): SecretOptions {
  if (values['without-certificates']) rejectFlags(values, certificateFlags, 'with --without-certificates');
  if (values.dir === '') throw new UsageError('--dir must not be empty');
  const invalid = values.user.find((user) => !/^[\w-][\w.-]{0,199}$/.test(user));
  if (invalid !== undefined) {
    throw new UsageError(
      `--user '${invalid}' cannot be a key of a Secret; use letters, digits, '.', '_' and '-', and refer to that key with passwordFile`,
    );
  }
  const domain = values.domain.find((each) => !isHost(`broker-1.${each}`));
  if (domain !== undefined) throw new UsageError(`--domain must be a name such as logs.example.com, not '${domain}'`);
  return {
    directory: values.dir ?? 'certificates',
    users: values.user,
    reuses: values.reuse,
    again,
    hasCertificates: !values['without-certificates'],
    // A Secret holds 1 MiB.
    brokers: wholeNumber('brokers', values.brokers ?? '3', 1, 200),
    domains: values.domain,
    days: wholeNumber('days', values.days ?? '730', 1, 9999),
    renewsAll: values.renew,
    replacesAuthority: values['replace-ca'],
    keepsKeyLocal: values['local-ca-key'],
  };
}
