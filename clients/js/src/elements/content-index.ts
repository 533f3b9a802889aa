import { TimeBudget } from "./time-budget.js";

const BUTTONS = "button, [role=button], input:is([type=button], [type=submit], [type=reset])";
export const CONTROLS = `${BUTTONS}, input, select, textarea`;
const CONTROL_TAGS = new Set(["button", "input", "select", "textarea"]);
const OPAQUE = /^(canvas|img|svg|video|script|style|noscript|presence-(avatars|status|typing))$/;
const LABELS = ["name", "aria-label", "alt", "placeholder", "title"];
export const RECORD = "data-presence-anchor";
const [ELEMENT_NODE, TEXT_NODE] = [1, 3];

// Some changes, such as a new shadow root, cannot be observed.
const AGE_MAX_MS = 5000;

/** An element or a text that a cursor can point at. */
export interface Entry {
  readonly node: Element | Text;
  readonly parent: Entry | undefined;

  /** Empty for a text. */
  readonly tag: string;
  readonly checksum: number;
  readonly label: string;

  /** The range of this entry and its descendants in `ContentIndex.entries`. */
  readonly start: number;
  end: number;
}

export const contains = (outer: Entry, inner: Entry | undefined): boolean =>
  !!inner && outer.start <= inner.start && inner.start < outer.end;

/** The entry itself, and then its ancestors. */
export const pathOf = (entry: Entry | undefined): Entry[] => (entry ? [entry, ...pathOf(entry.parent)] : []);

export const closest = (entry: Entry | undefined, selector: string): Entry | undefined =>
  pathOf(entry).find(({ node }) => node instanceof Element && node.matches(selector));

/** Whether the page has given an ID to the row, or to the part of it that has the target. */
export const hasIdIn = (row: Entry, target: Entry): boolean => contains(row, closest(target, `[${RECORD}]`));

/** Finds the content of an element by checksums that do not depend on its layout. It includes open shadow roots. */
export class ContentIndex {
  /** In document order, starting with the root. */
  entries: Entry[] = [];

  /** For building the index, and what is derived from it. */
  readonly budget = new TimeBudget(0.02);
  readonly #root: Element;
  readonly #byChecksum = new Map<number, Entry[]>();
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
    if ((this.#hasChanged && (isUrgent || this.budget.isAvailable)) || performance.now() - this.#builtAt > AGE_MAX_MS) {
      [this.entries, this.#hasChanged, this.#builtAt] = [[], false, performance.now()];
      this.#byChecksum.clear();
      this.budget.spend(() => this.#add(this.#observe(this.#root), undefined, 0, ""));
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
    let entry: Entry | undefined;
    while (node && !(entry = this.entries.find(each => each.node === node))) {
      node = node.parentNode ?? (node as ShadowRoot).host;
    }

    return entry;
  }

  #observe<T extends Node>(node: T): T {
    this.#observer.observe(node, { subtree: true, childList: true, characterData: true, attributeFilter: [...LABELS, RECORD] });
    return node;
  }

  /** Runs for every node after each change, so it reads as little from the DOM as it can. */
  #add(node: Node, parent: Entry | undefined, depth: number, record: string): void {
    const type = node.nodeType;
    if (type === TEXT_NODE) {
      const { data } = node as Text;
      if (data.trim()) {
        this.#push(node as Text, "", parent, "text", parent!.node.nodeName + record, data);
      }
    } else if (type === ELEMENT_NODE) {
      const element = node as Element;
      const [tag, hasAttributes] = [element.localName, element.hasAttributes()];
      const isControl = !!parent && (CONTROL_TAGS.has(tag) || (hasAttributes && element.getAttribute("role") === "button"));
      const label = parent && (hasAttributes || isControl) ? labelOf(element, isControl) : "";
      record += (hasAttributes && element.getAttribute(RECORD)) || "";
      if (isControl) {
        this.#push(element, tag, parent, "control", tag + record, parent.label + label);
      } else if (OPAQUE.test(tag)) {
        this.#push(element, tag, parent, "other", tag + record, label);
      } else {
        // Containers rarely have a label, so their depth tells them from those that they contain.
        const entry = this.#push(element, tag, parent, "other", tag + depth + record, label);
        this.#addChildren(entry, depth + 1, record);
        entry.end = this.entries.length;
      }
    }
  }

  #addChildren(entry: Entry, depth: number, record: string): void {
    const element = entry.node as Element;
    if (entry.tag === "slot" && element instanceof HTMLSlotElement && this.#root.contains(element)) {
      element.assignedNodes().forEach(node => this.#add(this.#observe(node), entry, depth, record));
    }

    if (element.shadowRoot && entry.tag !== this.#root.localName) {
      this.#observe(element.shadowRoot).childNodes.forEach(child => this.#add(child, entry, depth, record));
    }

    for (let child = element.firstChild; child; child = child.nextSibling) {
      this.#add(child, entry, depth, record);
    }
  }

  #push(node: Element | Text, tag: string, parent: Entry | undefined, kind: keyof typeof KINDS, type: string, label: string): Entry {
    const checksum = checksumOf(kind, type, label);
    const entry = { node, parent, tag, checksum, label, start: this.entries.length, end: this.entries.length + 1 };
    this.entries.push(entry);
    (this.#byChecksum.get(checksum) ?? this.#byChecksum.set(checksum, []).get(checksum)!).push(entry);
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

/** Whether it is a text or a control. */
export const isLeaf = ({ checksum }: Entry): boolean => checksum >> 16 !== KINDS.other;

/**
 * Starts with the kind, so that a text cannot collide with a button. All numbers in the text are equal, because a user who may not see an
 * amount could try every value.
 */
export const checksumOf = (kind: keyof typeof KINDS, type: string, text: string): number =>
  (KINDS[kind] << 16) | hashOf(type + (text && text.replace(/\p{N}+/gu, "0").replace(/\s/g, "")));

/** 16 bits of FNV-1a. */
export function hashOf(input: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < input.length; index++) {
    hash = Math.imul(hash ^ input.charCodeAt(index), 0x01000193);
  }

  return (hash ^ (hash >>> 16)) & 0xffff;
}
