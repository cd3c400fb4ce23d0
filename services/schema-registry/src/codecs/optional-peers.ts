/**
 * The functions that load the modules of optional libraries, by their specifiers. Within `naru`, no library is
 * optional. In the package `@naru/schema-registry`, `scripts/package/optional-peers.ts` replaces this file.
 */
export const optionalPeers: Readonly<Record<string, () => unknown>> = {};
