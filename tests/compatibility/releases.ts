/** Every published release, oldest first: the commit that it was built from, and the data format that it writes. */
export const releases = {
  '0.1.0': { version: '0.1.0', commit: '994ec994e9c2c090860307f5f1f48b5ea23bf1d3', dataFormat: 1 },
  '0.2.0': { version: '0.2.0', commit: '0f6ea45c0b8088f1509ff47f1aae4ded263ee80a', dataFormat: 2 },
  '0.3.0': { version: '0.3.0', commit: 'd1c1d12fc4fe8dddb765d94ffd40161f4093a574', dataFormat: 2 },
  '0.4.0': { version: '0.4.0', commit: '3db4a058c6c687b30b965c7169975c16ed9daaca', dataFormat: 3 },
  '0.5.0': { version: '0.5.0', commit: '0626480a4fccc1fefbf9e61c2f9498a321bf5286', dataFormat: 3 },
  '0.6.0': { version: '0.6.0', commit: 'dc232c491235cd57d1f629e84e5c9ca6257c5443', dataFormat: 3 },
  '0.7.0': { version: '0.7.0', commit: '198ce6ec81c54f1dbbe758cfc777eb6e405044b7', dataFormat: 3 },
  '0.8.0': { version: '0.8.0', commit: '9526c40daadc54f604344264ee00e42b245fa88c', dataFormat: 3 },
  '0.9.0': { version: '0.9.0', commit: '5b691eda5a548043f13e3a15138c98b32ac1ffa0', dataFormat: 3 },
  '0.9.1': { version: '0.9.1', commit: 'fa3aba98b638330b6de49842825e1aea929e3548', dataFormat: 3 },
} as const;

export type Release = (typeof releases)[keyof typeof releases];

/** The release whose interfaces the current code keeps, and from which a rolling upgrade must work. */
export const base: Release = releases['0.9.1'];

export function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) < 0;
}
