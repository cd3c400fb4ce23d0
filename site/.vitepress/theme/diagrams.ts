import type { Mermaid } from 'mermaid';
import { onContentUpdated, useData, withBase } from 'vitepress';
import { watch } from 'vue';

let loading: Promise<Mermaid> | undefined;
let drawn = 0;

/** Mermaid is large, so only a page with a diagram loads it. */
function loadMermaid(): Promise<Mermaid> {
  loading ??= new Promise((resolve, reject) => {
    const script = Object.assign(document.createElement('script'), { src: withBase('/mermaid.js') });
    script.onload = () => resolve(Reflect.get(window, 'mermaid'));
    script.onerror = () => {
      loading = undefined;
      reject(new Error(`${script.src} could not be loaded`));
    };
    document.head.append(script);
  });
  return loading;
}

/** Draws the diagrams of each page in the colours of the current theme. */
export function useDiagrams(): void {
  const { isDark } = useData();
  const draw = async (): Promise<void> => {
    for (const diagram of document.querySelectorAll<HTMLElement>('.diagram')) {
      const source = decodeURIComponent(diagram.dataset.source ?? '');
      try {
        const mermaid = await loadMermaid();
        mermaid.initialize({
          startOnLoad: false,
          suppressErrorRendering: true,
          theme: isDark.value ? 'dark' : 'neutral',
        });
        const isNew = diagram.childElementCount === 0;
        diagram.innerHTML = (await mermaid.render(`diagram-${drawn++}`, source)).svg;
        // The diagram has pushed down the section to which the link led.
        if (isNew) document.getElementById(decodeURIComponent(location.hash.slice(1)))?.scrollIntoView();
      } catch (error) {
        diagram.replaceChildren(Object.assign(document.createElement('pre'), { textContent: `${error}\n\n${source}` }));
      }
    }
  };
  onContentUpdated(draw);
  watch(isDark, draw);
}
