import { javaVariables, remarksOnJava } from '@naru/config';

/** Returns what `naru cluster start` says about Kafka's variables. Its nodes use only the heap limit. */
export function remarksOnEnvironment(environment: NodeJS.ProcessEnv): readonly string[] {
  const names = Object.keys(environment).filter(
    (name) => /^KAFKA_(?!HOME$|VERSION$)/.test(name) && !javaVariables.test(name),
  );
  const reason = 'a local cluster takes settings from --override';
  return [
    ...remarksOnJava(environment, { readsJaas: false }),
    ...(names.length === 0 ? [] : [`without effect: ${names.sort().join(', ')} (${reason})`]),
  ];
}
