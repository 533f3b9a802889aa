import { createPart, setText } from "./dom.js";

const MARGIN_PX = 6;

export const TOOLTIP_STYLES = `
  .tooltip {
    inset: 0 auto auto 0; width: max-content; max-width: min(20rem, 100vw - 2rem); margin: 0; padding: 4px 8px; overflow: hidden;
    border: 1px solid #fff3; border-radius: 6px; background: #1f2430; color: #fff; box-shadow: 0 2px 8px #0004;
    font-size: 13px; font-weight: 500; line-height: 1.35; white-space: normal; overflow-wrap: anywhere; unicode-bidi: plaintext;
  }`;

/** Shows the label of the hovered or focused child of a group. It is a popover, so that a scrolling table or header cannot clip it. */
export class Tooltip {
  readonly element: HTMLElement = createPart("tooltip", { popover: "manual", "aria-hidden": "true" });
  #target: Element | undefined;
  #whileShown: AbortController | undefined;

  constructor(group: HTMLElement) {
    const show = ({ target }: Event) => this.#showFor((target as Element).closest("[role=img]") ?? undefined);
    group.addEventListener("pointerover", show);
    group.addEventListener("focusin", show);
    group.addEventListener("pointerleave", () => this.#showFor(group.querySelector(":focus-visible") ?? undefined));
    group.addEventListener("focusout", () => this.#showFor(undefined));
  }

  /** Follows a target that has moved, changed or gone. */
  readonly refresh = (): void => this.#target && this.#showFor(this.#target.isConnected ? this.#target : undefined);

  #showFor(target: Element | undefined): void {
    this.#target = target;
    this.#whileShown?.abort();
    if (this.element.isConnected) {
      this.element.togglePopover(target !== undefined);
    }

    if (target) {
      const options = { capture: true, signal: (this.#whileShown = new AbortController()).signal };
      addEventListener("keydown", ({ key }) => key === "Escape" && this.#showFor(undefined), options);
      addEventListener("scroll", this.refresh, options);
      setText(this.element, target.ariaLabel ?? "");
      this.#placeAt(target.getBoundingClientRect());
    }
  }

  #placeAt({ left, width, top, bottom }: DOMRect): void {
    const { offsetWidth, offsetHeight, style } = this.element;
    const x = Math.min(left + (width - offsetWidth) / 2, document.documentElement.clientWidth - offsetWidth - MARGIN_PX);
    const above = top - offsetHeight - MARGIN_PX;
    style.translate = `${Math.round(Math.max(x, MARGIN_PX))}px ${Math.round(above < 0 ? bottom + MARGIN_PX : above)}px`;
  }
}
