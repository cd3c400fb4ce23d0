import type { Theme } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { h } from 'vue';
import { useDiagrams } from './diagrams.ts';
import { Search } from './search.ts';
import './style.css';

export default {
  extends: DefaultTheme,
  Layout: {
    setup() {
      useDiagrams();
      return () => h(DefaultTheme.Layout, null, { 'nav-bar-content-before': () => h(Search) });
    },
  },
} satisfies Theme;
