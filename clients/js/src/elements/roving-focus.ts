/** Makes a group one tab stop. The arrow keys, Home and End move between its children. */
export class RovingFocus {
  readonly #group: HTMLElement;

  constructor(group: HTMLElement) {
    this.#group = group;
    group.addEventListener("focusin", () => this.#setTabStop());
    group.addEventListener("keydown", event => this.#move(event));
  }

  /** Runs a change of the children. The focus stays in the group if its child is moved or removed. */
  update(change: () => void): void {
    const focused = this.#focused;
    change();
    const stop = this.#setTabStop();
    if (focused && !this.#focused) {
      (focused.isConnected ? focused : stop)?.focus({ preventScroll: true });
    }
  }

  get #items(): HTMLElement[] {
    return Array.from(this.#group.children) as HTMLElement[];
  }

  get #focused(): HTMLElement | undefined {
    return this.#items.find(item => item === (this.#group.getRootNode() as ShadowRoot).activeElement);
  }

  /** Prefers a button, which users must find without knowing about the arrow keys. */
  #setTabStop(): HTMLElement | undefined {
    const stop = this.#focused ?? this.#items.find(item => item.matches("[role=button]")) ?? this.#items[0];
    this.#items.forEach(item => (item.tabIndex = item === stop ? 0 : -1));
    return stop;
  }

  #move(event: KeyboardEvent): void {
    const items = this.#items;
    const [index, right] = [items.indexOf(event.target as HTMLElement), getComputedStyle(this.#group).direction === "rtl" ? -1 : 1];
    const next = { ArrowLeft: index - right, ArrowRight: index + right, Home: 0, End: -1 }[event.key];
    if (next !== undefined && !event.altKey && !event.ctrlKey && !event.metaKey) {
      event.preventDefault();
      items.at(next % items.length)!.focus();
    }
  }
}
