import manifest from '../../../package.json' with { type: 'json' };

const { version, commit }: { readonly version: string; readonly commit?: string } = manifest;

/** The version of Naru that this process runs: `version` of the repository's package.json. */
export { commit, version };

/** The version with the commit, if this is a release (`npm run release`): `0.2.0 (Commit:62abe01bee03)`. */
export const fullVersion = commit === undefined ? version : `${version} (Commit:${commit})`;
