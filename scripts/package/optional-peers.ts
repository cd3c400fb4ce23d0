import { join } from 'node:path';
import type { Plugin } from 'rolldown';
import { type Manifest, root } from './manifest.ts';

const placeholder = join(root, 'services/schema-registry/src/codecs/optional-peers.ts');
const fileName = 'peer-loaders.cjs';
const prefix = '\0peer:';

export function isOptionalPeer({ peerDependenciesMeta = {} }: Manifest, specifier: string): boolean {
  return (specifier.split('/')[0] as string) in peerDependenciesMeta;
}

/**
 * Loads the libraries of schema formats through one CommonJS file, with `require` inside `try`. The bundler of an
 * application then includes those that are installed, whereas it would fail on the import of a missing one. All chunks
 * must be in the same folder as that file.
 */
export function optionalPeers(manifest: Manifest): Plugin {
  const specifiers = new Set<string>();
  return {
    name: 'optional-peers',
    resolveId(id) {
      if (id === `./${fileName}`) return { id, external: true };
      if (!isOptionalPeer(manifest, id)) return null;
      specifiers.add(id);
      return `${prefix}${id}.cjs`;
    },
    load(id) {
      if (id === placeholder) return `export { optionalPeers } from './${fileName}';`;
      if (!id.startsWith(prefix)) return null;
      const specifier = id.slice(prefix.length, -'.cjs'.length);
      return `module.exports = require(${JSON.stringify(placeholder)}).optionalPeers['${specifier}']();`;
    },
    generateBundle() {
      const loaders = [...specifiers]
        .sort()
        .map((id) => `  '${id}'() { try { return require('${id}'); } catch (error) { throw error; } },\n`);
      this.emitFile({ type: 'asset', fileName, source: `exports.optionalPeers = {\n${loaders.join('')}};\n` });
    },
  };
}
