const MARGIN_PX = 6;

export const OVERLAY_STYLES = `
  .overlay { position: fixed; inset: 0 auto auto 0; z-index: 10000; max-width: min(20rem, 100vw - 2rem); margin: 0; line-height: 1.35 }`;

/** Shows an element next to another. It is a popover where the browser has those, so that a scrolling table or header cannot clip it. */
export class Overlay {
  readonly #element: HTMLElement;
  readonly #side: "above" | "below";
  #anchor: Element | undefined;
  #whileShown: AbortController | undefined;

  constructor(element: HTMLElement, preferredSide: "above" | "below") {
    this.#element = element;
    this.#side = preferredSide;
    element.classList.add("overlay");
    element.hidden = true;
    if (typeof element.togglePopover === "function") {
      element.setAttribute("popover", "manual");
    }
  }

  /** Returns the options for listeners on the window that `hide` should remove. */
  showAt(anchor: Element): AddEventListenerOptions {
    this.#setAnchor(anchor);
    const options = { capture: true, signal: (this.#whileShown = new AbortController()).signal };
    addEventListener("scroll", this.place, options);
    addEventListener("resize", this.place, options);
    this.place();
    return options;
  }

  hide(): void {
    this.#setAnchor(undefined);
  }

  /** Measures its own origin too, because without popovers, a transformed ancestor moves that. */
  readonly place = (): void => {
    if (!this.#anchor) {
      return;
    }

    this.#element.style.translate = "";
    const [own, anchor] = [this.#element.getBoundingClientRect(), this.#anchor.getBoundingClientRect()];
    const centered = anchor.left + (anchor.width - own.width) / 2;
    const x = Math.max(Math.min(centered, document.documentElement.clientWidth - own.width - MARGIN_PX), MARGIN_PX);
    const [above, below] = [anchor.top - own.height - MARGIN_PX, anchor.bottom + MARGIN_PX];
    const y = above >= 0 && (this.#side === "above" || below + own.height > innerHeight) ? above : below;
    this.#element.style.translate = `${Math.round(x - own.left)}px ${Math.round(y - own.top)}px`;
  };

  #setAnchor(anchor: Element | undefined): void {
    this.#anchor = anchor;
    this.#whileShown?.abort();
    this.#element.hidden = !anchor;
    if (this.#element.isConnected) {
      this.#element.togglePopover?.(anchor !== undefined);
    }
  }
}
