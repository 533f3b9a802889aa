// The elements use no innerHTML, style element or style attribute, which a strict Content Security Policy would block.

const styleSheets = new Map<string, CSSStyleSheet>();

export function styleSheetOf(css: string): CSSStyleSheet {
  if (!styleSheets.has(css)) {
    styleSheets.set(css, new CSSStyleSheet()).get(css)!.replaceSync(css);
  }

  return styleSheets.get(css)!;
}

/** Creates a span that a page can style with `::part(name)`, and our own styles with `.name`. */
export function createPart(name: string, attributes: Record<string, string> = {}, ...children: Node[]): HTMLElement {
  const part = document.createElement("span");
  setAttributes(part, { part: name, class: name, ...attributes });
  part.append(...children);
  return part;
}

/** Removes those that are undefined. Firefox 115 has no properties for ARIA attributes. */
export function setAttributes(element: Element, attributes: Record<string, string | undefined>): void {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined) {
      element.removeAttribute(name);
    } else {
      element.setAttribute(name, value);
    }
  }
}

/** Keeps an event from also activating a link, a table row or a dialog around the element. */
export function consume(event: Event): void {
  event.preventDefault();
  event.stopPropagation();
}

/** Leaves an equal text alone, because a screen reader would announce it again. */
export function setText(node: Node, text: string): void {
  if (node.textContent !== text) {
    node.textContent = text;
  }
}

/** Like `replaceChildren`, but the children that stay in order keep their focus and transitions. */
export function setChildren(parent: Element, children: readonly Element[]): void {
  Array.from(parent.children).forEach(child => children.includes(child) || child.remove());
  children.forEach((child, index) => parent.children[index] === child || parent.insertBefore(child, parent.children[index] ?? null));
}
