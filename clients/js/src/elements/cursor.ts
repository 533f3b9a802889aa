import type { Anchors } from "./anchor.js";
import { type Position, REPEAT_MS } from "./cursor-sender.js";
import { createPart, setText } from "./dom.js";
import type { ElementUser } from "./types.js";

const SVG = "http://www.w3.org/2000/svg";
const GLIDE_MS = { min: 80, max: 400 };

// A tab that has crashed sends no last message, and its user may stay listed through another.
export const EXPIRE_MS = 3 * REPEAT_MS;

// The name's size and offsets are clamped, so that it stays inside at every edge.
export const CURSOR_STYLES = `
  .cursor { position: absolute; left: 0; top: 0; translate: var(--x) var(--y); forced-color-adjust: none }
  svg {
    display: block; width: 20px; height: 20px; margin: -2px; filter: drop-shadow(0 1px 1px #0005);
    fill: var(--presence-user-color); stroke: #fff; stroke-width: 1.5; stroke-linejoin: round;
  }
  .name {
    position: absolute; left: 0; top: 0; max-width: min(12em, 100cqw); padding: 0 8px; overflow: hidden; border-radius: 10px;
    translate: clamp(0px - var(--x), 100cqw - var(--x) - 100%, 12px)
      clamp(max(-24px, 0px - var(--y)), (100cqh - var(--y) - 37px) * 100, 17px);
    background: var(--presence-user-color); color: #fff; box-shadow: 0 1px 3px #0004;
    font-size: 12px; font-weight: 600; line-height: clamp(12px, 100cqh, 20px); white-space: nowrap; text-overflow: ellipsis;
  }
  @media (prefers-reduced-motion: no-preference) { .cursor, .name { transition: translate var(--glide) linear } }`;

/** A received cursor message. Pages without `anchored` use only its position. */
export type Pointer = Position & { anchors?: Anchors | undefined };

/** Another user's pointer in `presence-cursors`. */
export class Cursor {
  readonly #name = createPart("name", { dir: "auto" });
  readonly element: HTMLElement = createPart("cursor", { role: "img" }, createArrow(), this.#name);

  /** Undefined once the pointer has left or expired. */
  pointer: Pointer | undefined;

  /** The last check whether something covers the target of its anchor. */
  hitTest = { isCovered: false, at: 0 };
  #position: Position | undefined;
  #glideMs = 0;
  readonly #visibilityChanged: () => void;
  #expiryTimer: ReturnType<typeof setTimeout> | undefined;
  #movedAt = -Infinity;

  constructor(visibilityChanged: () => void) {
    this.#visibilityChanged = visibilityChanged;
  }

  get isVisible(): boolean {
    return this.#position !== undefined;
  }

  label({ name, color }: ElementUser): this {
    this.element.setAttribute("aria-label", name);
    this.element.style.setProperty("--presence-user-color", color);
    setText(this.#name, name);
    return this;
  }

  /** The next move glides for as long as this pointer took to arrive, so that the movement is continuous on a slow link too. */
  receive(pointer: Pointer): void {
    this.pointer = pointer;
    this.#glideMs = Math.min(Math.max(performance.now() - this.#movedAt, GLIDE_MS.min), GLIDE_MS.max);
    this.#movedAt = performance.now();
    clearTimeout(this.#expiryTimer);
    this.#expiryTimer = setTimeout(this.end, EXPIRE_MS);
  }

  /** Without a new pointer, the cursor jumps, so that it keeps up with scrolling content. Undefined hides it. */
  moveTo(position: Position | undefined): void {
    const [{ style }, previous] = [this.element, this.#position];
    if (position && (position.x !== previous?.x || position.y !== previous.y)) {
      style.setProperty("--glide", `${this.#glideMs}ms`);
      style.setProperty("--x", `${position.x * 100}cqw`);
      style.setProperty("--y", `${position.y * 100}cqh`);
    }

    [this.#position, this.#glideMs] = [position, 0];
    if (!position !== !previous) {
      this.#visibilityChanged();
    }
  }

  readonly end = (): void => {
    clearTimeout(this.#expiryTimer);
    this.pointer = undefined;
    this.moveTo(undefined);
  };
}

function createArrow(): SVGElement {
  const arrow = document.createElementNS(SVG, "svg");
  arrow.setAttribute("part", "arrow");
  arrow.setAttribute("viewBox", "0 0 20 20");
  arrow.appendChild(document.createElementNS(SVG, "path")).setAttribute("d", "M2 2 18 8.5 11 11 8.5 18Z");
  return arrow;
}
