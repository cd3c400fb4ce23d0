import { ConfigError } from './config-error.ts';
import type { Settings } from './definition.ts';

const placeholder = '{id}';
const idPattern = /^(?:0|[1-9]\d{0,9})/;

/** The settings that map certificate principals to nodes. */
export type PrincipalsKey = 'broker.principals' | 'coordinator.principals' | 'operator.principals';

/** The setting is the same for brokers and coordinators. */
export const brokerPrincipalsSetting = {
  'broker.principals': {
    type: 'string',
    default: '',
    doc: 'The certificate principals of brokers, separated by semicolons: `User:CN=broker-{id},O=Example` with the broker id, `3=User:CN=host-c` for one broker, or `User:CN=brokers` for a certificate that all brokers share.',
  },
} as const satisfies Settings;

/** One entry of the setting. An entry with neither an id nor a placeholder matches any node. */
interface Rule {
  readonly principal: string;
  readonly nodeId: number | undefined;
}

/** Maps certificate principals to nodes. A principal that matches no entry does not identify a node. */
export class NodePrincipals {
  readonly #rules: readonly Rule[];

  constructor(rules: readonly Rule[]) {
    this.#rules = rules;
  }

  /** Whether the principal is valid for the given node or, if no id is given, for any node. */
  includes(principal: string, nodeId?: number): boolean {
    return this.#rules.some((rule) => {
      const id = nodeId ?? rule.nodeId ?? idIn(rule.principal, principal);
      if (rule.nodeId !== undefined && rule.nodeId !== id) return false;
      if (id === undefined) return rule.principal === principal && !principal.includes(placeholder);
      return rule.principal.replaceAll(placeholder, String(id)) === principal;
    });
  }
}

/**
 * Returns the number at the position of the first placeholder, provided that the text before it matches the template.
 */
function idIn(template: string, principal: string): number | undefined {
  const at = template.indexOf(placeholder);
  if (at < 0 || !principal.startsWith(template.slice(0, at))) return undefined;
  const digits = idPattern.exec(principal.slice(at))?.[0];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns undefined for an empty string. Throws `ConfigError`. */
export function parsePrincipals(key: PrincipalsKey, text: string): NodePrincipals | undefined {
  const entries = text
    .split(';')
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '');
  if (entries.length === 0) return undefined;
  return new NodePrincipals(entries.map((entry) => ruleOf(key, entry)));
}

function ruleOf(key: PrincipalsKey, entry: string): Rule {
  const [, id, principal] = /^(?:(\d{1,10})\s*=\s*)?(User:.+)$/s.exec(entry) ?? [];
  if (principal !== undefined) return { principal, nodeId: id === undefined ? undefined : Number(id) };
  const form = 'which is neither User:name, such as User:CN=node-{id}, nor id=User:name';
  throw new ConfigError(key, `'${key}' has '${entry}', ${form}`);
}

/** Returns the configuration line that would accept this principal for the node. */
export function suggestPrincipals(key: PrincipalsKey, principal: string, nodeId: number): string {
  const template = principal.replace(new RegExp(`(?<!\\d)${nodeId}(?!\\d)`), placeholder);
  return template === principal ? `${key}=${nodeId}=${principal};…` : `${key}=${template}`;
}
