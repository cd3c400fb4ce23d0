import type { ClientLogger } from '@naru/client';
import type { Configurable, PluginConfig, PluginSettings } from './plugin.ts';
import type { ConnectRecord } from './record.ts';
import type { Warnings } from './warnings.ts';

/** Returns the changed record, several records, or null to drop the record. It must not modify its argument. */
export type Transform = (record: ConnectRecord) => ConnectRecord | readonly ConnectRecord[] | null;

/** Decides whether a transform is applied to a record. */
export type Predicate = (record: ConnectRecord) => boolean;

/** A transform with its settings, which follow the prefix `transforms.ALIAS.`. */
export interface TransformPlugin<S extends PluginSettings = PluginSettings> extends Configurable<S> {
  /** Creates the transform of one task. The worker passes the log and the warnings of that task. */
  create(config: PluginConfig<S>, log?: ClientLogger, warnings?: Warnings): Transform;
}

/** A predicate with its settings, which follow the prefix `predicates.ALIAS.`. */
export interface PredicatePlugin<S extends PluginSettings = PluginSettings> extends Configurable<S> {
  /** Creates the predicate of one task. */
  create(config: PluginConfig<S>): Predicate;
}

/** Defines a transform that has settings. A transform without settings can be a plain function. */
export function transform<const S extends PluginSettings>(definition: TransformPlugin<S>): TransformPlugin<S> {
  return definition;
}

/** Defines a predicate that has settings. A predicate without settings can be a plain function. */
export function predicate<const S extends PluginSettings>(definition: PredicatePlugin<S>): PredicatePlugin<S> {
  return definition;
}
