import type { Plugin } from 'rolldown';

/** These modules have exports that are expensive to evaluate, such as the WebSocket client of `node:http`. */
const names = /^node:(?:http|https|tls|process)$/;
const prefix = '\0lazy:';

/**
 * Loads built-in modules with `require`. An import evaluates every export of a built-in module, which for `node:http`
 * alone takes longer than the start of Node. The bundle must not declare these modules as external itself.
 */
export function lazyBuiltIns(): Plugin {
  return {
    name: 'lazy-built-ins',
    resolveId: {
      filter: { id: names },
      handler: (id, _importer, { kind }) => (kind === 'require-call' ? { id, external: true } : `${prefix}${id}`),
    },
    load: (id) => (id.startsWith(prefix) ? `module.exports = require('${id.slice(prefix.length)}');` : null),
  };
}

export function isLazyBuiltIn(id: string): boolean {
  return names.test(id);
}
