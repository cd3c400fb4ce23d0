import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BrokerConfig, parseBrokerConfig } from '@naru/broker';
import { readProperties, resolveProviders } from '@naru/config';
import { type CoordinatorConfig, initialMembers, parseCoordinatorConfig } from '@naru/coordinator';
import { parseArguments } from '@naru/service-process';
import type { Deployment, Rule } from './deployment.ts';
import { type Labels, type Manifest, ofKind, repository, selects } from './manifests.ts';
import type { Pod } from './pod-template.ts';
import { secretRules } from './secret-rules.ts';

/** Rules that schemas cannot express. They check that the manifests agree with each other and with the product. */
export const rules: Readonly<Record<string, Rule>> = {
  'nodes accept their settings': (deployment) => [
    ...deployment.coordinatorPods.flatMap((pod) => problemsOf(() => coordinatorConfigOf(pod))),
    ...deployment.brokerPods.flatMap((pod) => problemsOf(() => brokerConfigOf(pod).remarks)),
  ],
  'every coordinator is a member, and brokers know all of them': membersAreKnown,
  'the number of coordinators is odd': ({ coordinators }) =>
    coordinators.spec.replicas % 2 === 1 ? [] : [`it is ${coordinators.spec.replicas}`],
  'ports of settings, containers and Services are the same': portsAgree,
  'all objects are in one namespace': ({ manifests }) => {
    const own = manifests[0]?.metadata.namespace ?? 'a namespace';
    return manifests.flatMap(({ kind, metadata }) => {
      return metadata.namespace === own ? [] : [`${kind} ${metadata.name} is not in ${own}`];
    });
  },
  'the image has the version of this release': ({ brokers, coordinators }) => {
    const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
    return [brokers, coordinators].flatMap(({ spec }) =>
      [...(spec.template.spec.initContainers ?? []), ...spec.template.spec.containers].flatMap(({ image }) =>
        image.endsWith(`:${version}`) ? [] : [image],
      ),
    );
  },
  'a disruption budget protects each StatefulSet': ({ manifests, brokers, coordinators }) => {
    const budgets = ofKind<Budget>(manifests, 'PodDisruptionBudget');
    return [brokers, coordinators].flatMap(({ metadata, spec }) => {
      const own = budgets.filter((each) => selects(each.spec.selector.matchLabels, spec.template.metadata.labels));
      return own.length === 1 && own[0]?.spec.maxUnavailable === 1 ? [] : [metadata.name];
    });
  },
  'the grace period of a pod covers its shutdown': gracePeriodSuffices,
  'requested memory is the limit': ({ brokers, coordinators }) =>
    [brokers, coordinators].flatMap(({ metadata, spec }) => {
      const { requests, limits } = spec.template.spec.containers[0].resources;
      return requests.memory !== undefined && requests.memory === limits.memory ? [] : [metadata.name];
    }),
  ...secretRules,
};

interface Budget extends Manifest {
  readonly spec: { readonly maxUnavailable: unknown; readonly selector: { readonly matchLabels: Labels } };
}

interface Service extends Manifest {
  readonly spec: {
    readonly clusterIP?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: Labels;
    readonly ports: readonly { readonly port: number; readonly targetPort: string }[];
  };
}

export function brokerConfigOf(pod: Pod): BrokerConfig {
  return parseBrokerConfig(settingsOf(pod));
}

function coordinatorConfigOf(pod: Pod): CoordinatorConfig {
  return parseCoordinatorConfig(settingsOf(pod));
}

/** Reads the settings as the process in the pod does. */
function settingsOf({ command, files, environment }: Pod): Readonly<Record<string, string>> {
  const { config = '', overrides } = parseArguments(command.slice(2));
  const folder = Object.keys(files).find((path) => config.startsWith(`${path}/`));
  const file = files[folder ?? '']?.[config.slice(`${folder}/`.length)];
  if (file === undefined) throw new Error(`the pod has no file ${config}`);
  // The manifests contain no Secrets. Settings refer only to the users of the REST APIs.
  const readFile = (): Uint8Array => Buffer.from('admin=password');
  return resolveProviders({ ...readProperties(file).values, ...overrides }, { readFile, environment });
}

function problemsOf(read: () => readonly string[] | object): readonly string[] {
  try {
    const remarks = read();
    return Array.isArray(remarks) ? remarks : [];
  } catch (error) {
    return [(error as Error).message];
  }
}

function membersAreKnown({ coordinators, coordinatorPods, brokerPods }: Deployment): readonly string[] {
  const hosts = coordinatorPods.map((pod) => `${pod.name}.${coordinators.spec.serviceName}`);
  const expected = hosts.map((host) => `${host}:2181`).join();
  return [
    ...coordinatorPods.flatMap((pod) => {
      const members = initialMembers(coordinatorConfigOf(pod));
      return members.map(({ clientAddress }) => clientAddress).join() === expected ? [] : [`members of ${pod.name}`];
    }),
    ...brokerPods.flatMap((pod) => {
      return brokerConfigOf(pod)['coordinator.connect'].join() === expected
        ? []
        : [`coordinator.connect of ${pod.name}`];
    }),
  ];
}

function portsAgree(deployment: Deployment): readonly string[] {
  const { manifests, coordinatorPods, brokerPods, servicePods } = deployment;
  const bound = [
    ...coordinatorPods.map((pod) => {
      const config = coordinatorConfigOf(pod);
      return { pod, ports: [config['client.port'], config['peer.port'], config['metrics.port']] };
    }),
    ...brokerPods.map((pod) => {
      const config = brokerConfigOf(pod);
      return { pod, ports: [...config.listening.bound.map(({ address }) => address.port), config['metrics.port']] };
    }),
  ];
  const unlike = bound.flatMap(({ pod, ports }) => {
    const declared = pod.container.ports.map(({ containerPort }) => containerPort);
    return declared.toSorted().join() === ports.toSorted().join()
      ? []
      : [`${pod.name} binds ${ports}, not ${declared}`];
  });
  return [...unlike, ...servicesLeadNowhere(manifests, [...coordinatorPods, ...brokerPods, ...servicePods])];
}

function servicesLeadNowhere(manifests: readonly Manifest[], pods: readonly Pod[]): readonly string[] {
  return ofKind<Service>(manifests, 'Service').flatMap(({ metadata, spec }) => {
    const chosen = pods.filter((pod) => selects(spec.selector, pod.labels));
    const leads = (target: string, port: number | undefined): boolean => {
      return chosen.every(({ container }) => {
        return container.ports.some((own) => own.name === target && own.containerPort === (port ?? own.containerPort));
      });
    };
    const isRight = spec.ports.every(({ port, targetPort }) => {
      return leads(targetPort, port) || (!leads(targetPort, undefined) && leads(twinOf(targetPort), undefined));
    });
    return chosen.length > 0 && isRight ? [] : [`Service ${metadata.name} leads to no port of a pod`];
  });
}

/** Services define both the TLS and the plaintext ports, but pods define only the ports that they serve. */
function twinOf(port: string): string {
  return port.endsWith('-tls') ? port.slice(0, -'-tls'.length) : `${port}-tls`;
}

/** Seconds that a node may take after SIGTERM. */
const shutdownSeconds = 25;

function gracePeriodSuffices({ brokers, coordinators, brokerPods }: Deployment): readonly string[] {
  const tooShort = [brokers, coordinators].flatMap(({ metadata, spec }) => {
    const { terminationGracePeriodSeconds: grace, containers } = spec.template.spec;
    const waits = Number(containers[0].lifecycle.preStop.exec.command.at(-1));
    return grace >= waits + shutdownSeconds ? [] : [`${metadata.name}: ${grace} seconds, of which ${waits} are waits`];
  });
  const shutdownMs = Math.max(...brokerPods.map((pod) => brokerConfigOf(pod)['controlled.shutdown.timeout.ms']));
  return shutdownMs < shutdownSeconds * 1000 ? tooShort : [...tooShort, `a controlled shutdown takes ${shutdownMs} ms`];
}
