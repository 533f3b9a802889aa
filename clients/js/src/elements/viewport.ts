/** Tracks which elements are within one screen of the visible area. */
export class Viewport {
  readonly #changed: () => void;
  readonly #isNear = new Map<Element, boolean | undefined>();
  #observer: IntersectionObserver | undefined;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** Starts observing the element. Returns undefined until the browser has laid it out. */
  isNear(element: Element): boolean | undefined {
    if (!this.#isNear.has(element)) {
      this.#isNear.set(element, undefined);
      (this.#observer ??= new IntersectionObserver(entries => this.#update(entries), { rootMargin: "100%" })).observe(element);
    }

    return this.#isNear.get(element);
  }

  forget(element: Element): void {
    this.#isNear.delete(element);
    this.#observer?.unobserve(element);
  }

  #update(entries: IntersectionObserverEntry[]): void {
    entries.forEach(({ target, isIntersecting }) => this.#isNear.has(target) && this.#isNear.set(target, isIntersecting));
    this.#changed();
  }
}
