import { ConfigError, type JaasFile, type JaasSections, loginModuleOf } from '@naru/config';
import type { ListenerSaslSetting } from './listener-sasl-setting.ts';

/** A mechanism that is enabled on a listener. */
export interface EnabledMechanism {
  readonly listener: string;
  readonly mechanism: string;
}

export interface JaasLogins {
  /** The modules of the file, each as the `sasl.jaas.config` of a listener and a mechanism. */
  readonly settings: readonly ListenerSaslSetting[];
  readonly remarks: readonly string[];
}

/**
 * Finds the login modules of a JAAS file in Kafka's order: a `sasl.jaas.config` in `given`, then the section
 * `<listener>.KafkaServer`, then `KafkaServer`. Throws `ConfigError` if a listener needs a file that cannot be read.
 */
export function jaasLoginsOf(
  file: JaasFile | undefined,
  enabled: readonly EnabledMechanism[],
  given: readonly ListenerSaslSetting[],
): JaasLogins {
  if (file === undefined) return { settings: [], remarks: [] };
  const name = 'sasl.jaas.config';
  // The users of SCRAM are stored in the cluster, so its module has nothing that a broker needs.
  const open = enabled.filter(
    ({ listener, mechanism }) =>
      !mechanism.startsWith('SCRAM') &&
      !given.some((one) => one.name === name && one.listener === listener && one.mechanism === mechanism),
  );
  if (open.length === 0) {
    return {
      settings: [],
      remarks: [`without effect: ${file.path} (no listener takes PLAIN or OAUTHBEARER settings from it)`],
    };
  }
  const sections = file.read();
  const used = new Set<string>();
  const remarks: string[] = [];
  const settings = open.flatMap(({ listener, mechanism }): ListenerSaslSetting[] => {
    const section = sectionOf(sections, listener);
    const modules = (sections.get(section) ?? []).filter((module) => module.name === loginModuleOf(mechanism));
    if (modules.length > 1) {
      throw new ConfigError(
        'KAFKA_OPTS',
        `section ${section} of ${file.path} has several modules for ${mechanism}: merge them`,
      );
    }
    const [module] = modules;
    if (mechanism === 'PLAIN' && !module?.optionNames.some((option) => option.startsWith('user_'))) {
      remarks.push(
        `${file.path} has no user_NAME="password" in section ${section}, so PLAIN on listener ${listener} checks the SCRAM credentials`,
      );
      return [];
    }
    if (module === undefined) return [];
    used.add(section);
    remarks.push(`listener ${listener} takes its ${mechanism} settings from ${file.path}`);
    const key = `listener.name.${listener.toLowerCase()}.${mechanism.toLowerCase()}.${name}`;
    return [{ key, listener, mechanism, name, value: module.text }];
  });
  const unused = [...sections.keys()].filter((section) => !used.has(section));
  if (unused.length > 0)
    remarks.push(`without effect: ${unused.join(', ')} in ${file.path} (no listener uses these sections)`);
  return { settings, remarks };
}

function sectionOf(sections: JaasSections, listener: string): string {
  const own = `${listener}.KafkaServer`.toLowerCase();
  return [...sections.keys()].find((section) => section.toLowerCase() === own) ?? 'KafkaServer';
}
