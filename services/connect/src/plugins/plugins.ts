import { misspelled } from '@naru/config';
import type { Connector } from '../api/connector.ts';
import type { ConverterPlugin } from '../api/converter.ts';
import { ConnectError } from '../api/errors.ts';
import type { BuiltIn } from '../api/plugin.ts';
import type { PredicatePlugin, TransformPlugin } from '../api/transform.ts';
import { builtInConnectors } from '../connectors/built-in.ts';
import { builtInConverters } from '../converters/built-in.ts';
import { builtInPredicates, builtInTransforms } from '../transforms/built-in.ts';
import type { PluginInfo } from '../worker/worker.ts';
import { isUserCode, loadUserCode } from './user-code.ts';

export interface PluginOfKind {
  readonly connector: Connector;
  readonly converter: ConverterPlugin;
  readonly transform: TransformPlugin;
  readonly predicate: PredicatePlugin;
}

export type PluginKind = keyof PluginOfKind;

const expected: Readonly<Record<PluginKind, string>> = {
  connector: 'the result of sink() or source()',
  converter: 'the result of converter()',
  transform: 'a function or the result of transform()',
  predicate: 'a function or the result of predicate()',
};

/** Finds plugins by the names that configurations use. */
export class Plugins {
  readonly #builtIn: { readonly [Kind in PluginKind]: readonly BuiltIn<PluginOfKind[Kind]>[] };
  readonly #directories: readonly string[];

  constructor(directories: readonly string[], connectors: readonly BuiltIn<Connector>[] = []) {
    this.#directories = directories;
    this.#builtIn = {
      connector: [...connectors, ...builtInConnectors],
      converter: builtInConverters,
      transform: builtInTransforms,
      predicate: builtInPredicates,
    };
  }

  /** Throws a `ConnectError` that names the fix if there is no such plugin. */
  async load<Kind extends PluginKind>(kind: Kind, name: string): Promise<PluginOfKind[Kind]> {
    if (isUserCode(name)) {
      const plugin = await loadUserCode(name, this.#directories, (exported) => fits(kind, exported));
      if (plugin === undefined) throw new ConnectError(`${name} does not export a ${kind}: export ${expected[kind]}`);
      const complete = typeof plugin === 'function' ? { create: () => plugin } : plugin;
      return { config: {}, ...complete } as PluginOfKind[Kind];
    }
    const all = this.#builtIn[kind];
    const found = all.find((plugin) => namesOf(plugin).includes(name));
    if (found !== undefined) return found.load();
    const meant = misspelled(simpleName(name), all.flatMap(namesOf));
    const choices = `use a file, package#export, or one of ${all.map((plugin) => plugin.name).join(', ')}`;
    const hint = meant === undefined ? `Java classes cannot be loaded; ${choices}` : `did you mean '${meant}'?`;
    throw new ConnectError(`there is no ${kind} '${name}'; ${hint}`);
  }

  /** Lists the built-in plugins under the names of their Java counterparts, which user interfaces know. */
  async list(): Promise<PluginInfo[]> {
    const { connector, converter, transform, predicate } = this.#builtIn;
    const info = ({ name, aliases }: BuiltIn<unknown>, type: PluginInfo['type']): PluginInfo => ({
      class: aliases[0] ?? name,
      type,
    });
    return [
      ...(await Promise.all(connector.map(async (plugin) => info(plugin, (await plugin.load()).type)))),
      ...converter.flatMap((plugin) => [info(plugin, 'converter'), info(plugin, 'header_converter')]),
      ...transform.map((plugin) => info(plugin, 'transformation')),
      ...predicate.map((plugin) => info(plugin, 'predicate')),
    ];
  }
}

function simpleName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}

function namesOf({ name, aliases }: BuiltIn<unknown>): string[] {
  const short = [name, ...aliases.map(simpleName)];
  return [...short, ...aliases, `${name}Connector`, ...short.map((one) => one.replace(/(Connector|Converter)$/, ''))];
}

function fits(kind: PluginKind, exported: unknown): boolean {
  if (typeof exported === 'function') return kind === 'transform' || kind === 'predicate';
  const { type, start, read, create } = (exported ?? {}) as Record<string, unknown>;
  const method = kind !== 'connector' ? create : type === 'sink' ? start : type === 'source' ? read : undefined;
  return typeof method === 'function';
}
