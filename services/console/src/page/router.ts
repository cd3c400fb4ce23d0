import { type Parameters, queryOf } from './api.ts';
import { Store, useStore } from './store.ts';

export const address = new Store(new URL(location.href));

export function navigate(href: string): void {
  history.pushState(null, '', href);
  address.set(new URL(location.href));
  // Move the focus, so that the Tab key and screen readers continue with the new page.
  document.querySelector('main')?.focus({ preventScroll: true });
  scrollTo(0, 0);
}

/** Returns the decoded segments of the path below `/console`. */
export function usePath(): readonly string[] {
  return useStore(address).pathname.split('/').slice(2).map(decodeURIComponent);
}

export function useQuery(): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(useStore(address).searchParams);
}

/** Changes parameters of the URL without an entry in the browser's history. An empty value removes a parameter. */
export function setQuery(changes: Parameters): void {
  const { pathname, searchParams } = address.value;
  history.replaceState(null, '', pathname + queryOf({ ...Object.fromEntries(searchParams), ...changes }));
  address.set(new URL(location.href));
}

export const topicHref = (name: string): string => `/console/topics/${encodeURIComponent(name)}`;

/** The id is a parameter because it can be any string, including `..`, which a path cannot contain. */
export const groupHref = (id: string): string => `/console/groups?id=${encodeURIComponent(id)}`;

/** Makes links within the console open without reloading the document. */
export function startRouter(): void {
  addEventListener('popstate', () => address.set(new URL(location.href)));
  document.addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a:not([target], [download])') : null;
    const href = link?.getAttribute('href') ?? '';
    const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
    if (!isPlain || event.defaultPrevented || !/^(?:\/console(?!\/api\/)|\?)/.test(href)) return;
    event.preventDefault();
    navigate(href);
  });
}
