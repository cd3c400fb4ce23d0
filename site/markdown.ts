/** Makes VitePress read a page as GitHub does, and not as a Vue template. */
import type { MarkdownOptions, MarkdownRenderer } from 'vitepress';
import { isRelative, resolveLink } from '../scripts/tidy/links.ts';
import { slugOf } from '../scripts/tidy/markdown.ts';
import type { Manual } from './manual.ts';

/** The HTML that pages may contain. Other text in angle brackets, such as `<name>`, is shown as it is written. */
const allowedHtml = /^(?:<a (?:id|name)="[^"]+"><\/a>|<br ?\/?>|<(kbd|sub|sup)>[^<]*<\/\1>|<!--[\s\S]*?-->)/;

export function markdownOptions(manual: Manual): MarkdownOptions {
  return {
    html: false,
    attrs: { disable: true },
    anchor: { slugify: slugOf },
    config(md) {
      keepAllowedHtml(md);
      rewriteLinks(md, manual);
      markDiagrams(md);
      const render = md.render.bind(md);
      // Vue leaves `{{ x }}` alone below v-pre.
      md.render = (text, env) => `<div v-pre>${render(text, env)}</div>`;
    },
  };
}

function keepAllowedHtml(md: MarkdownRenderer): void {
  // A comment on lines of its own also ends the table or the paragraph before it.
  md.core.ruler.after('normalize', 'comments', (state) => {
    const fenceOrComment = /^( *```+)[\s\S]*?^\1|^<!--[\s\S]*?-->$/gm;
    state.src = state.src.replaceAll(fenceOrComment, (match, fence) => (fence === undefined ? '' : match));
  });
  md.inline.ruler.push('allowed-html', (state, isSilent) => {
    const html = state.src[state.pos] === '<' ? allowedHtml.exec(state.src.slice(state.pos))?.[0] : undefined;
    if (html === undefined) return false;
    if (!isSilent) state.push('html_inline', '', 0).content = html;
    state.pos += html.length;
    return true;
  });
}

function rewriteLinks(md: MarkdownRenderer, { pages, images }: Manual): void {
  const sources = new Map(Array.from(pages.values(), ({ address, path }) => [`${address}.md`, path]));
  md.core.ruler.after('inline', 'addresses', ({ tokens, env }) => {
    const from = sources.get(env.relativePath);
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const attribute = token.type === 'image' ? 'src' : 'href';
      const target = token.attrGet(attribute);
      if (from === undefined || target === null || target.startsWith('#') || !isRelative(target)) continue;
      const { path, anchor } = resolveLink(from, target);
      const address = images.get(path) ?? `${pages.get(path)?.address ?? path}.html`;
      token.attrSet(attribute, `/${address}${anchor === undefined ? '' : `#${anchor}`}`);
    }
  });
}

/** The browser draws the diagrams: see `theme/diagrams.ts`. */
function markDiagrams(md: MarkdownRenderer): void {
  const { fence } = md.renderer.rules;
  md.renderer.rules.fence = (tokens, index, ...rest) => {
    const { info, content } = tokens[index]!;
    if (info.trim() !== 'mermaid') return fence!(tokens, index, ...rest);
    return `<div class="diagram" data-source="${encodeURIComponent(content)}"></div>\n`;
  };
}
