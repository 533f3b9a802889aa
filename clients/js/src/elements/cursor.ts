import { type Position, REPEAT_MS } from "./cursor-sender.js";
import { createPart, setText } from "./dom.js";
import type { ElementUser } from "./types.js";

const SVG = "http://www.w3.org/2000/svg";
const GLIDE_MS = { min: 80, max: 400 };

// A tab that has crashed sends no last message, and its user may stay listed through another.
export const EXPIRE_MS = 3 * REPEAT_MS;

// The name's offsets are clamped, so that it stays inside at the right and bottom edges.
export const CURSOR_STYLES = `
  .cursor { position: absolute; left: 0; top: 0; translate: var(--x) var(--y); forced-color-adjust: none }
  svg {
    display: block; width: 20px; height: 20px; margin: -2px; filter: drop-shadow(0 1px 1px #0005);
    fill: var(--presence-user-color); stroke: #fff; stroke-width: 1.5; stroke-linejoin: round;
  }
  .name {
    position: absolute; left: 0; top: 0; max-width: 12em; padding: 0 8px; overflow: hidden; border-radius: 10px;
    translate: min(12px, 100cqw - var(--x) - 100%) clamp(-24px, (100cqh - var(--y) - 37px) * 100, 17px);
    background: var(--presence-user-color); color: #fff; box-shadow: 0 1px 3px #0004;
    font-size: 12px; font-weight: 600; line-height: 20px; white-space: nowrap; text-overflow: ellipsis;
  }
  @media (prefers-reduced-motion: no-preference) { .cursor, .name { transition: translate var(--glide) linear } }`;

/** Another user's pointer in `presence-cursors`. */
export class Cursor {
  readonly #name = createPart("name", { dir: "auto" });
  readonly element: HTMLElement = createPart("cursor", { role: "img" }, createArrow(), this.#name);
  isVisible = false;
  readonly #visibilityChanged: () => void;
  #expiryTimer: ReturnType<typeof setTimeout> | undefined;
  #movedAt = -Infinity;

  constructor(visibilityChanged: () => void) {
    this.#visibilityChanged = visibilityChanged;
  }

  label({ name, color }: ElementUser): this {
    this.element.setAttribute("aria-label", name);
    this.element.style.setProperty("--presence-user-color", color);
    setText(this.#name, name);
    return this;
  }

  /** Glides for as long as this position took to arrive, so that the movement is continuous on a slow link too. */
  moveTo({ x, y }: Position): void {
    const { style } = this.element;
    style.setProperty("--glide", `${Math.min(Math.max(performance.now() - this.#movedAt, GLIDE_MS.min), GLIDE_MS.max)}ms`);
    style.setProperty("--x", `${x * 100}cqw`);
    style.setProperty("--y", `${y * 100}cqh`);
    this.#movedAt = performance.now();
    this.#setVisible(true);
  }

  readonly hide = (): void => this.#setVisible(false);

  #setVisible(isVisible: boolean): void {
    clearTimeout(this.#expiryTimer);
    this.#expiryTimer = isVisible ? setTimeout(this.hide, EXPIRE_MS) : undefined;
    if (isVisible !== this.isVisible) {
      this.isVisible = isVisible;
      this.#visibilityChanged();
    }
  }
}

function createArrow(): SVGElement {
  const arrow = document.createElementNS(SVG, "svg");
  arrow.setAttribute("part", "arrow");
  arrow.setAttribute("viewBox", "0 0 20 20");
  arrow.appendChild(document.createElementNS(SVG, "path")).setAttribute("d", "M2 2 18 8.5 11 11 8.5 18Z");
  return arrow;
}
