import { TimeBudget } from "./time-budget.js";

const BUTTONS = "button, [role=button], input:is([type=button], [type=submit], [type=reset])";
export const CONTROLS = `${BUTTONS}, input, select, textarea`;
const OPAQUE = /^(canvas|img|svg|video|script|style|noscript|presence-(avatars|status|typing))$/;
const LABELS = ["name", "aria-label", "alt", "placeholder", "title"];
const RECORD = "data-presence-anchor";

// Some changes, such as a new shadow root, cannot be observed.
const AGE_MAX_MS = 5000;

/** An element or a text that a cursor can point at. */
export interface Entry {
  readonly node: Element | Text;
  readonly parent: Entry | undefined;
  readonly checksum: number;
  readonly label: string;

  /** The range of this entry and its descendants in `ContentIndex.entries`. */
  readonly start: number;
  end: number;
}

export const contains = (outer: Entry | undefined, { start }: Entry): boolean => !!outer && outer.start <= start && start < outer.end;

/** The entry itself, and then its ancestors. */
export const pathOf = (entry: Entry | undefined): Entry[] => (entry ? [entry, ...pathOf(entry.parent)] : []);

export const closest = (entry: Entry | undefined, selector: string): Entry | undefined =>
  pathOf(entry).find(({ node }) => node instanceof Element && node.matches(selector));

/** Finds the content of an element by checksums that do not depend on its layout. It includes open shadow roots. */
export class ContentIndex {
  /** In document order, starting with the root. */
  entries: Entry[] = [];
  readonly #root: Element;
  readonly #byNode = new Map<Node, Entry>();
  readonly #byChecksum = new Map<number, Entry[]>();
  readonly #budget = new TimeBudget(0.02);
  #hasChanged = false;
  #builtAt = -Infinity;
  readonly #observer = new MutationObserver(() => {
    this.#hasChanged = true;
    this.#observer.disconnect();
  });

  constructor(root: Element) {
    this.#root = root;
  }

  /** @param isUrgent Whether the index must include the latest changes. */
  refresh(isUrgent = false): void {
    if ((this.#hasChanged && (isUrgent || this.#budget.isAvailable)) || performance.now() - this.#builtAt > AGE_MAX_MS) {
      [this.entries, this.#hasChanged, this.#builtAt] = [[], false, performance.now()];
      this.#byNode.clear();
      this.#byChecksum.clear();
      this.#budget.spend(() => this.#add(this.#observe(this.#root), undefined, 0, ""));
    }
  }

  find(checksum: number): readonly Entry[] {
    return this.#byChecksum.get(checksum) ?? [];
  }

  /** Searches the shorter list, because a table can have thousands of equal buttons, and a row only a few entries. */
  findIn(scope: Entry, checksum: number): Entry[] {
    const equals = this.find(checksum);
    const candidates = scope.end - scope.start < equals.length ? this.entries.slice(scope.start, scope.end) : equals;
    return candidates.filter(entry => entry.checksum === checksum && contains(scope, entry));
  }

  /** The topmost element at a point of the viewport. Undefined if it is outside the root. */
  at(x: number, y: number): Entry | undefined {
    let node: Node | null | undefined = elementAt(this.#root.getRootNode() as Document | ShadowRoot, x, y);
    while (node && !this.#byNode.has(node)) {
      node = node.parentNode ?? (node as ShadowRoot).host;
    }

    return this.#byNode.get(node!);
  }

  #observe<T extends Node>(node: T): T {
    this.#observer.observe(node, { subtree: true, childList: true, characterData: true, attributeFilter: [...LABELS, RECORD] });
    return node;
  }

  #add(node: Node, parent: Entry | undefined, depth: number, record: string): void {
    if (node instanceof Text && node.data.trim()) {
      this.#push(node, parent, "text", parent!.node.nodeName + record, node.data);
    } else if (node instanceof Element) {
      const [tag, hasAttributes] = [node.localName, node.hasAttributes()];
      const isControl = !!parent && node.matches(CONTROLS);
      const label = parent && (hasAttributes || isControl) ? labelOf(node, isControl) : "";
      record += (hasAttributes && node.getAttribute(RECORD)) || "";
      if (isControl) {
        this.#push(node, parent, "control", tag + record, parent.label + label);
      } else if (OPAQUE.test(tag)) {
        this.#push(node, parent, "other", tag + record, label);
      } else {
        // Containers rarely have a label, so their depth tells them from those that they contain.
        const entry = this.#push(node, parent, "other", tag + depth + record, label);
        this.#childrenOf(node).forEach(child => this.#add(child, entry, depth + 1, record));
        entry.end = this.entries.length;
      }
    }
  }

  #childrenOf(element: Element): Node[] {
    const isOuterSlot = element instanceof HTMLSlotElement && this.#root.contains(element);
    const children = isOuterSlot ? element.assignedNodes().map(node => this.#observe(node)) : [];
    if (element.shadowRoot && element.localName !== this.#root.localName) {
      this.#observe(element.shadowRoot).childNodes.forEach(child => children.push(child));
    }

    for (let child = element.firstChild; child; child = child.nextSibling) {
      children.push(child);
    }

    return children;
  }

  #push(node: Element | Text, parent: Entry | undefined, kind: keyof typeof KINDS, type: string, label: string): Entry {
    const checksum = checksumOf(kind, type, label);
    const entry = { node, parent, checksum, label, start: this.entries.length, end: this.entries.length + 1 };
    const equals = this.#byChecksum.get(checksum) ?? [];
    equals.push(entry);
    this.entries.push(entry);
    this.#byChecksum.set(checksum, equals);
    this.#byNode.set(node, entry);
    return entry;
  }
}

function elementAt(root: Document | ShadowRoot, x: number, y: number): Element | null {
  const element = root.elementFromPoint(x, y);
  return element?.shadowRoot && element.getRootNode() === root ? elementAt(element.shadowRoot, x, y) : element;
}

/** Avoids what differs between users: a field's value, an ID that looks generated, and classes that can hold a state. */
function labelOf(element: Element, isControl: boolean): string {
  const isButton = isControl && element.matches(BUTTONS);
  const caption = isButton && (element.textContent.trim() || element.getAttribute("value"));
  const icon = isButton ? element.firstElementChild : element.localName === "i" ? element : null;
  return caption
    || LABELS.map(name => element.getAttribute(name)).find(Boolean)
    || element.getAttribute("id")?.match(/^[a-z]\D*$/i)?.[0]
    || icon?.getAttribute("class")
    || (element.localName === "div" && element.classList[0])
    || "";
}

const KINDS = { text: 1, control: 2, other: 3 };

/**
 * 16 bits of FNV-1a, after the kind, so that a text cannot collide with a button. All numbers in the text are equal, because a user who
 * may not see an amount could try every value.
 */
function checksumOf(kind: keyof typeof KINDS, type: string, text: string): number {
  const input = type + (text && text.replace(/\p{N}+/gu, "0").replace(/\s/g, ""));
  let hash = 0x811c9dc5;
  for (let index = 0; index < input.length; index++) {
    hash = Math.imul(hash ^ input.charCodeAt(index), 0x01000193);
  }

  return (KINDS[kind] << 16) | ((hash ^ (hash >>> 16)) & 0xffff);
}
