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
  Object.entries({ part: name, class: name, ...attributes }).forEach(([attribute, value]) => part.setAttribute(attribute, value));
  part.append(...children);
  return part;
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
