export interface Described<Value> {
  /** Description for `--help` and the documentation. */
  readonly doc: string;
  /** Why the setting has no effect in Naru. Its value is still validated, stored and shown, as in Kafka. */
  readonly withoutEffect?: string;
  /** Read only at startup: it cannot be changed while the node runs. */
  readonly isStatic?: boolean;
  /** A password or key. The value never appears in errors or logs, and brokers do not return it to clients. */
  readonly isSecret?: boolean;
  /** The setting was removed from Kafka but still occurs in files and tools. It is listed only if it is set. */
  readonly isOutdated?: boolean;
  /** Returns why a valid Kafka value is not supported here, or undefined if it is supported. */
  readonly refuse?: (value: Value) => string | undefined;
}

/** The definition of one configuration key: type, allowed values, default and description. */
export type Setting =
  | (Described<string> & {
      readonly type: 'string';
      readonly default?: string;
      readonly oneOf?: readonly string[];
      /** Set where Kafka compares the choices case-insensitively. The parsed value is spelled as in `oneOf`. */
      readonly anyCase?: boolean;
      readonly lengthMax?: number;
    })
  | (Described<boolean> & { readonly type: 'boolean'; readonly default?: boolean })
  | (Described<readonly string[]> & {
      readonly type: 'list';
      readonly default?: readonly string[];
      /** If set, the list may contain only these items, and needs one of them unless `allowsEmpty` is set. */
      readonly oneOf?: readonly string[];
      readonly allowsEmpty?: boolean;
      /**
       * Whether Kafka accepts this item although Naru does not support it. Such items are left out
       * with a remark, before
       * `oneOf` is checked. A list that consists only of such items is invalid.
       */
      readonly isUnsupported?: (item: string) => boolean;
    })
  | (Described<number> & {
      /**
       * `int` has 32 bits, `long` 64 bits, `double` is a JavaScript number. Integers are exact up to 2^53 − 1. Larger
       * ones, such as Java's Long.MAX_VALUE for "no limit", become that number, and `formatValue` prints them as Kafka
       * does.
       */
      readonly type: 'int' | 'long' | 'double';
      readonly default?: number;
      readonly min?: number;
      readonly max?: number;
    });

export type Settings = Readonly<Record<string, Setting>>;

type ValueOf<S extends Setting> = S extends { type: 'string'; oneOf: readonly (infer Choice)[] }
  ? Choice
  : S extends { type: 'string' }
    ? string
    : S extends { type: 'boolean' }
      ? boolean
      : S extends { type: 'list'; oneOf: readonly (infer Choice)[] }
        ? readonly Choice[]
        : S extends { type: 'list' }
          ? readonly string[]
          : number;

/** The parsed values under Kafka's names. A key without a default is undefined unless it is set. */
export type ConfigValues<T extends Settings> = {
  readonly [Key in keyof T]: T[Key] extends { default: unknown } ? ValueOf<T[Key]> : ValueOf<T[Key]> | undefined;
};

/** Input of `parse`: keys with dots or in camelCase, values of the setting's type or as text. */
export type ConfigInput = Readonly<Record<string, unknown>>;
