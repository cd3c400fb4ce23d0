import type { Component } from '../rules.ts';

export const connect: Component = {
  kinds: [],
  surface: () => [],
  entryPoints: {},
};
