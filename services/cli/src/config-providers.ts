import { readFileSync } from 'node:fs';
import { type ProviderSources, resolveProviders } from '@naru/config';

/** The files and the environment of this host, to which settings can refer. */
export const hostSources: ProviderSources = { readFile: readFileSync, environment: process.env };

/** Replaces the references in settings from a file of this host by the values of their `config.providers`. */
export function withProviders(settings: Readonly<Record<string, string>>): Record<string, string> {
  return resolveProviders(settings, hostSources);
}
