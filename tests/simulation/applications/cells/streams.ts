import type { Component } from '../rules.ts';

export const streams: Component = {
  kinds: ['streams'],
  surface: () => [],
  entryPoints: {},
};
