import { Store } from './store.ts';

/** A setting that the browser keeps. If its storage is disabled, the setting lasts until the page is closed. */
export function preference(name: string, fallback: string): Store<string> {
  try {
    const store = new Store(localStorage.getItem(name) ?? fallback);
    store.listeners.add(() => localStorage.setItem(name, store.value));
    return store;
  } catch {
    return new Store(fallback);
  }
}

export const theme = preference('theme', 'system');
export const isDark = new Store(false);

export function startTheme(): void {
  const system = matchMedia('(prefers-color-scheme: dark)');
  const apply = (): void => {
    isDark.set(theme.value === 'system' ? system.matches : theme.value === 'dark');
    document.documentElement.dataset.theme = isDark.value ? 'dark' : 'light';
  };
  system.addEventListener('change', apply);
  theme.listeners.add(apply);
  apply();
}
