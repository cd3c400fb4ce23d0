import { ConfigError } from '@naru/config';
import type { SchemaType } from '../schema.ts';
import { optionalPeers } from './optional-peers.ts';

/**
 * The packages that each format needs, as arguments of `npm install`. The manifest also permits older major versions,
 * so that an application that has one for another purpose can use Avro. They lack modules that the formats load.
 */
const libraries: Readonly<Record<SchemaType, readonly string[]>> = {
  AVRO: [],
  PROTOBUF: ['protobufjs@8'],
  JSON: ['ajv@8', 'ajv-formats@3'],
};

/** Throws if a library of the format is missing. Otherwise each record would fail, and a consumer might skip them. */
export function checkLibraries(type: SchemaType): void {
  for (const [specifier, load] of Object.entries(optionalPeers)) {
    if (!libraries[type].some((library) => library.startsWith(`${specifier.split('/')[0]}@`))) continue;
    try {
      load();
    } catch (cause) {
      const fix = `run "npm install ${libraries[type].join(' ')}"`;
      const message = `schemas of the type ${type} need ${specifier}, which cannot be loaded: ${fix}`;
      throw Object.assign(new ConfigError('', message), { cause });
    }
  }
}
