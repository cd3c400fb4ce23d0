import type { ConfigValues, Setting } from '@naru/config';

/** Settings as text, as in a properties file or in the REST API. */
export type Properties = Readonly<Record<string, string>>;

type WithOptionalDoc<S> = S extends unknown ? Omit<S, 'doc'> & { readonly doc?: string } : never;

/** The definition of a setting of a plugin. Passwords need `isSecret`. */
export type PluginSetting = WithOptionalDoc<Setting> & {
  /** The configuration is invalid without this setting. */
  readonly required?: boolean;
};

/** The settings of a plugin by name. */
export type PluginSettings = Readonly<Record<string, PluginSetting>>;

/** The parsed values. A setting is undefined only if it is neither required nor has a default. */
export type PluginConfig<S extends PluginSettings> = {
  readonly [Key in keyof S]: S[Key] & { doc: string } extends infer One extends Setting
    ? S[Key] extends { required: true }
      ? NonNullable<ConfigValues<{ one: One }>['one']>
      : ConfigValues<{ one: One }>['one']
    : never;
};

/** What connectors, converters, transforms and predicates have in common. */
export interface Configurable<S extends PluginSettings = PluginSettings> {
  /** The settings. They also define the validation, the forms of user interfaces and the reference page. */
  readonly config: S;
  /** Settings of the Java counterpart that make a configuration invalid here, each with the reason and the fix. */
  readonly unsupported?: Readonly<Record<string, string>>;
  /** Other names of settings, each with the name in `config`. */
  readonly renamed?: Readonly<Record<string, string>>;
  /** Prefixes of further settings, which the plugin reads from its `properties`. */
  readonly prefixes?: readonly string[];
  /** Checks that involve several settings. Returns a message for each invalid setting. */
  validate?(config: PluginConfig<S>, properties: Properties): Readonly<Record<string, string>>;
}

/** A plugin that comes with Naru. Its code is loaded when it is first used. */
export interface BuiltIn<Plugin> {
  /** The short name, such as `FileStreamSource`. */
  readonly name: string;
  /** The fully qualified names of the Java classes that it replaces. Their simple names are accepted as well. */
  readonly aliases: readonly string[];
  /** Imports the plugin. */
  load(): Promise<Plugin>;
}
