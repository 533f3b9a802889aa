/** Tracks which elements are within one screen of the visible area. */
export class Viewport {
  readonly #changed: () => void;
  readonly #boxes = new Map<Element, Element>();
  readonly #isNear = new WeakMap<Element, boolean>();
  #observer: IntersectionObserver | undefined;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** Starts observing the element. Returns undefined until the browser has laid it out. */
  isNear(element: Element): boolean | undefined {
    if (!this.#boxes.has(element)) {
      // A page hides an element to show its users in another layout.
      const box = element.closest(":not([hidden])") ?? element;
      this.#boxes.set(element, box);
      (this.#observer ??= new IntersectionObserver(entries => this.#update(entries), { rootMargin: "100%" })).observe(box);
    }

    return this.#isNear.get(this.#boxes.get(element)!);
  }

  forget(element: Element): void {
    const box = this.#boxes.get(element);
    this.#boxes.delete(element);
    if (box && ![...this.#boxes.values()].includes(box)) {
      this.#observer?.unobserve(box);
    }
  }

  #update(entries: IntersectionObserverEntry[]): void {
    entries.forEach(({ target, isIntersecting }) => this.#isNear.set(target, isIntersecting));
    this.#changed();
  }
}
