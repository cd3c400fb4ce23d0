import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Rule } from './deployment.ts';
import { type InitContainer, repository, type StatefulSet, type Volume } from './manifests.ts';

type SecretVolume = NonNullable<Volume['secret']>;

/** How the manifests treat passwords and keys. */
export const secretRules: Readonly<Record<string, Rule>> = {
  'every Secret that a pod needs is in the manual': ({ brokers, coordinators }) => {
    const manual = readFileSync(join(repository, 'docs/operations/kubernetes-secrets.md'), 'utf8');
    return [brokers, coordinators].flatMap(secretsOf).flatMap(({ secretName }) => {
      return manual.includes(`\`${secretName}\``) ? [] : [secretName];
    });
  },
  'other users cannot read passwords and keys': ({ brokers, coordinators }) => {
    return [brokers, coordinators].flatMap(secretsOf).flatMap(({ secretName, defaultMode = 0o644 }) => {
      return (defaultMode & 0o007) === 0 ? [] : [`${secretName} has the mode ${defaultMode.toString(8)}`];
    });
  },
  // A pod that started without its Secrets would not be secured as the operator intended.
  'no pod starts without its Secrets': ({ brokers, coordinators }) => {
    return [brokers, coordinators].flatMap(secretsOf).flatMap(({ secretName, optional }) => {
      return optional ? [`${secretName} is optional`] : [];
    });
  },
  'no variable has the value of a Secret': ({ brokers, coordinators }) => {
    return [brokers, coordinators].flatMap(containersOf).flatMap(({ env = [] }) => {
      return env.flatMap(({ name, valueFrom }) => (valueFrom?.secretKeyRef === undefined ? [] : [name]));
    });
  },
};

function secretsOf({ spec }: StatefulSet): readonly SecretVolume[] {
  return spec.template.spec.volumes.flatMap(({ secret }) => (secret === undefined ? [] : [secret]));
}

function containersOf({ spec }: StatefulSet): readonly InitContainer[] {
  const { initContainers = [], containers } = spec.template.spec;
  return [...initContainers, ...containers];
}
