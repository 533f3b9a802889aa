import { createPart, setText } from "./dom.js";
import { Overlay } from "./overlay.js";

export const TOOLTIP_STYLES = `
  .tooltip {
    width: max-content; padding: 4px 8px; overflow: hidden;
    border: 1px solid #fff3; border-radius: 6px; background: #1f2430; color: #fff; box-shadow: 0 2px 8px #0004;
    font-size: 13px; font-weight: 500; white-space: normal; overflow-wrap: anywhere; unicode-bidi: plaintext;
  }`;

/** Shows the label of the hovered or focused child of a group. */
export class Tooltip {
  readonly element: HTMLElement = createPart("tooltip", { "aria-hidden": "true" });
  readonly #overlay = new Overlay(this.element, "above");
  #target: Element | undefined;

  constructor(group: HTMLElement) {
    const show = ({ target }: Event) => this.#showFor((target as Element).closest("[tabindex]") ?? undefined);
    group.addEventListener("pointerover", show);
    group.addEventListener("focusin", show);
    group.addEventListener("pointerleave", () => this.#showFor(group.querySelector(":focus-visible") ?? undefined));
    group.addEventListener("focusout", () => this.#showFor(undefined));
  }

  /** Follows a target that has moved, changed or gone. */
  readonly refresh = (): void => this.#target && this.#showFor(this.#target.isConnected ? this.#target : undefined);

  #showFor(target: Element | undefined): void {
    this.#target = target?.matches("[aria-expanded=true]") ? undefined : target;
    if (this.#target) {
      setText(this.element, this.#target.getAttribute("aria-label") ?? "");
      addEventListener("keydown", ({ key }) => key === "Escape" && this.#showFor(undefined), this.#overlay.showAt(this.#target));
    } else {
      this.#overlay.hide();
    }
  }
}
