/** The search button and its dialog. The default theme's search cannot rank whole pages, which questions need. */
import { useData, useRouter, withBase } from 'vitepress';
import { computed, defineComponent, h, onMounted, ref, shallowReactive, type VNode, watch } from 'vue';
import { type Result, SearchIndex } from '../../search/rank.ts';
import { termsOf, token } from '../../search/words.ts';

const scopes = { manual: 'Guides and reference', internals: 'Internals' };
type Scope = keyof typeof scopes;

const indexes = shallowReactive(new Map<Scope, SearchIndex | 'loading' | 'failed'>());

async function load(scope: Scope): Promise<void> {
  if ((indexes.get(scope) ?? 'failed') !== 'failed') return;
  indexes.set(scope, 'loading');
  try {
    indexes.set(scope, new SearchIndex(await (await fetch(withBase(`/search/${scope}.json`))).json()));
  } catch {
    indexes.set(scope, 'failed');
  }
}

function linkOf({ page, section }: Result): string {
  return withBase(`/${page.address}.html${section.anchor && `#${section.anchor}`}`);
}

/** Shows a passage from shortly before its first match, and marks the matches. */
function excerpt(passage: string, terms: ReadonlySet<string>): (string | VNode)[] {
  const isMatch = (word: string): boolean => {
    const { words, names } = termsOf(word);
    return names.some((name) => terms.has(name)) || (words.length > 0 && words.every((each) => terms.has(each)));
  };
  const parts = passage.split(new RegExp(`(${token.source})`, 'u'));
  const first = parts.findIndex(isMatch);
  const start = first > 20 ? first - 10 : 0;
  return [
    start > 0 ? '… ' : '',
    ...parts.slice(start, start + 120).map((part) => (isMatch(part) ? h('mark', part) : part)),
  ];
}

function resultView(result: Result, terms: ReadonlySet<string>): VNode[] {
  const { page, section, passage } = result;
  return [
    h('span', { class: 'chapter' }, page.chapter),
    h('strong', [page.title, section.heading && h('span', ` › ${section.heading}`)]),
    h('p', excerpt(passage, terms)),
  ];
}

function useSearch() {
  const text = ref('');
  const scope = ref<Scope>('manual');
  const selected = ref(0);
  const found = computed(() => {
    const index = indexes.get(scope.value);
    return index instanceof SearchIndex ? index.search(text.value) : { results: [], terms: new Set<string>() };
  });
  const notice = computed(() => {
    if (indexes.get(scope.value) === 'failed') return 'The index could not be loaded. Open the search again to retry.';
    if (text.value.trim() === '') return 'Ask a question, or type the name of a setting, a command or an error.';
    if (indexes.get(scope.value) === 'loading') return 'Loading…';
    return found.value.results.length === 0 ? `Nothing found in “${scopes[scope.value]}”.` : '';
  });
  watch(scope, load);
  watch(found, () => (selected.value = 0));
  const move = (step: number): void => {
    const { length } = found.value.results;
    selected.value = (selected.value + step + length) % length || 0;
    document.getElementById(`result-${selected.value}`)?.scrollIntoView({ block: 'nearest' });
  };
  return { text, scope, selected, found, notice, move };
}

function dialogView(state: ReturnType<typeof useSearch>, close: () => void, go: (link: string) => void): VNode[] {
  const { text, scope, selected, found, notice, move } = state;
  const { results, terms } = found.value;
  const onKeydown = (event: KeyboardEvent): void => {
    const result = results[selected.value];
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp') move(event.key === 'ArrowUp' ? -1 : 1);
    else if (event.key === 'Enter' && !event.isComposing && result !== undefined) go(linkOf(result));
    else return;
    event.preventDefault();
  };
  const input = h('input', {
    role: 'combobox',
    placeholder: 'Search the manual',
    maxlength: 500,
    value: text.value,
    'aria-label': 'Search the manual',
    'aria-expanded': results.length > 0,
    'aria-controls': 'results',
    'aria-activedescendant': `result-${selected.value}`,
    onInput: (event: Event) => (text.value = (event.target as HTMLInputElement).value),
    onKeydown,
  });
  const tabs = (Object.keys(scopes) as Scope[]).map((each) =>
    h('button', { 'aria-pressed': each === scope.value, onClick: () => (scope.value = each) }, scopes[each]),
  );
  const options = results.map((result, i) => {
    const option = { id: `result-${i}`, role: 'option', 'aria-selected': i === selected.value };
    return h('a', { ...option, href: linkOf(result), onClick: close }, resultView(result, terms));
  });
  return [
    h('header', [input, h('button', { onClick: close }, 'Close')]),
    h('div', { class: 'scopes' }, tabs),
    h('p', { role: 'status' }, notice.value),
    h('div', { id: 'results', role: 'listbox', 'aria-label': 'Results', key: text.value }, options),
  ];
}

export const Search = defineComponent(() => {
  const { page } = useData();
  const router = useRouter();
  const state = useSearch();
  const dialog = ref<HTMLDialogElement>();
  const close = (): void => dialog.value?.close();
  const go = (link: string): void => {
    close();
    void router.go(link);
  };
  const open = (): void => {
    state.scope.value = page.value.relativePath.startsWith('internals/') ? 'internals' : 'manual';
    void load(state.scope.value);
    dialog.value?.showModal();
    dialog.value?.querySelector('input')?.select();
  };
  onMounted(() =>
    addEventListener('keydown', (event) => {
      const isShortcut = event.key === '/' || (event.key === 'k' && (event.ctrlKey || event.metaKey));
      if (!isShortcut || dialog.value?.open) return;
      event.preventDefault();
      open();
    }),
  );
  const onClick = (event: Event): unknown => event.target === dialog.value && close();
  return () =>
    h('div', { class: 'search' }, [
      h('button', { 'aria-label': 'Search', onClick: open }, [
        h('span', { class: 'vpi-search' }),
        'Search',
        h('kbd', '/'),
      ]),
      h('dialog', { ref: dialog, 'aria-label': 'Search', onClick }, h('div', dialogView(state, close, go))),
    ]);
});
