type Child = Node | string | number | null | undefined | false;
type Handler = (event: Event) => void;
type Properties = Readonly<Record<string, string | number | boolean | null | undefined | Handler>>;

/** Handlers that `h` accepts and `render` keeps current. */
const handlers = ['onclick', 'oninput', 'onchange', 'onsubmit', 'ontoggle'] as const;
type HandlerName = (typeof handlers)[number];

/**
 * Creates an element. String children become text nodes, so user data is never interpreted as markup. For `render`,
 * `key` identifies an element among its siblings, and `data-own` marks an element whose content must not be updated.
 */
export function h(
  tag: string,
  properties: Properties = {},
  ...children: readonly (Child | readonly Child[])[]
): HTMLElement {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (typeof value === 'function') element[name as HandlerName] = value;
    else if (name === 'key') element.dataset.key = String(value);
    else if (value !== undefined && value !== null && value !== false) {
      element.setAttribute(name, value === true ? '' : String(value));
    }
  }
  element.append(...nodesOf(children));
  return element;
}

function nodesOf(children: readonly (Child | readonly Child[])[]): (Node | string)[] {
  const shown = children.flat().filter((child) => child !== null && child !== undefined && child !== false);
  return (shown as (Node | string | number)[]).map((child) => (typeof child === 'number' ? String(child) : child));
}

/**
 * Renders the children into the element. Existing nodes are updated in place, so that focus, selection, open details
 * and scroll positions survive an update.
 */
export function render(parent: Element, ...children: readonly (Child | readonly Child[])[]): void {
  const wanted = document.createElement(parent.tagName);
  wanted.append(...nodesOf(children));
  updateChildren(parent, wanted);
}

function updateChildren(parent: Node, wanted: Node): void {
  const keyed = new Map<string, ChildNode>();
  for (const child of parent.childNodes) {
    const key = keyOf(child);
    if (key !== undefined) keyed.set(key, child);
  }
  let place = parent.firstChild;
  for (const next of [...wanted.childNodes]) {
    const key = keyOf(next);
    const old = key === undefined ? (place !== null && keyOf(place) === undefined ? place : null) : keyed.get(key);
    if (old && isSameKind(old, next)) {
      if (old === place) place = place.nextSibling;
      else parent.insertBefore(old, place);
      update(old, next);
    } else {
      parent.insertBefore(next, place);
    }
  }
  while (place !== null) {
    const gone = place;
    place = place.nextSibling;
    gone.remove();
  }
}

function keyOf(node: Node): string | undefined {
  return node instanceof HTMLElement ? node.dataset.key : undefined;
}

function isSameKind(a: Node, b: Node): boolean {
  return a.nodeName === b.nodeName;
}

function update(old: Node, next: Node): void {
  if (old instanceof HTMLElement && next instanceof HTMLElement) {
    updateAttributes(old, next);
    for (const name of handlers) old[name] = next[name] as Handler | null;
    if (old.dataset.own === undefined) updateChildren(old, next);
  } else if (old.nodeValue !== next.nodeValue) {
    old.nodeValue = next.nodeValue;
  }
}

function updateAttributes(old: HTMLElement, next: HTMLElement): void {
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const { name } of [...old.attributes]) {
    // The user controls whether details are open.
    const isReaders = name === 'open' && old instanceof HTMLDetailsElement;
    if (!next.hasAttribute(name) && !isReaders) old.removeAttribute(name);
  }
}
