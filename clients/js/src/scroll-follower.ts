import type { AnyMeta, PageFilter, PageRange, PresenceUser, SubscriptionStatus } from "./common/types.js";
import { PAGE_LIMIT_MAX } from "./common/view-limits.js";

// The rows that are loaded on each side of the visible ones.
const OVERSCAN_ROWS = 15;

export interface ListOptions extends PageFilter {
  /** The height of every row, as a positive number of CSS pixels. */
  rowHeight: number;
}

export interface ListRow<TMeta extends object = AnyMeta> {
  /** Identifies the row for rendering, as in React's `key`. */
  id: string;

  /** The position in the whole list, from zero. */
  index: number;

  /** The distance from the top of the list, in CSS pixels. */
  top: number;

  /** Undefined while the row is loading. Draw a placeholder. */
  user: PresenceUser<TMeta> | undefined;
}

/** What a scrolling list should draw. */
export interface ListContent<TMeta extends object = AnyMeta> {
  /** The rows near the scroll position, from top to bottom. */
  rows: readonly ListRow<TMeta>[];

  /** The height of the whole list, in CSS pixels. */
  height: number;
}

interface Rows<TMeta extends object = object> {
  users: readonly PresenceUser<TMeta>[];
  offset: number;
}

/** The range of a list that has not been measured yet. @internal */
export const FIRST_RANGE: PageRange = { offset: 0, limit: 2 * OVERSCAN_ROWS };

/** Positions the loaded rows (a page). Until the query is active, adds placeholders for the rest of the requested range. @internal */
export function layOut<TMeta extends object>(
  { users, offset, total, status }: Rows<TMeta> & { total: number; status: SubscriptionStatus },
  requested: PageRange,
  rowHeight: number,
): ListContent<TMeta> {
  const loaded = users.map((_, row) => offset + row);
  const awaited = Array.from({ length: status === "active" ? 0 : requested.limit }, (_, row) => (requested.offset ?? 0) + row);
  const rows = [...new Set([...loaded, ...awaited.filter(index => index < total)])].sort((one, other) => one - other).map(index => {
    const user = users[index - offset];
    return { id: user ? `user ${user.key}` : `row ${index}`, index, top: index * rowHeight, user };
  });

  // The total can lag behind the rows.
  return { rows, height: Math.max(total, users.length && offset + users.length) * rowHeight };
}

/** @internal */
export function checkRowHeight(rowHeight: number): void {
  if (!Number.isFinite(rowHeight) || rowHeight <= 0) {
    throw new RangeError(`Invalid rowHeight '${rowHeight}' (${typeof rowHeight}). Expected a positive number of pixels.`);
  }
}

/**
 * Keeps a long list of users in step with a scrolling element. It passes the range of rows to load to `onRange`. The caller gets that page
 * from the server, draws it, and calls `drawn`. The range names the first visible user (the anchor), whom the server keeps in row
 * `anchorRow` of the page. If users join or leave above, the page's offset changes, and this class scrolls by as many rows, so that the
 * visible users stay in place. @internal
 */
export class ScrollFollower {
  readonly #element: HTMLElement;
  readonly #rowHeight: number;
  readonly #onRange: (range: PageRange) => void;
  #listening: AbortController | undefined;
  #resizeObserver: ResizeObserver | undefined;
  #drawn: Rows = { users: [], offset: 0 };

  // A hidden element measures zero and cannot scroll, so these keep its place until it is shown again.
  #scrollTop = 0;
  #height = 0;
  #wasHidden = false;
  #isReloading = false;

  #requestId: string | undefined; // Identifies the last requested range, so that it is not requested again.
  #focused: Element | null = null;

  constructor(element: HTMLElement, rowHeight: number, onRange: (range: PageRange) => void) {
    this.#element = element;
    this.#rowHeight = rowHeight;
    this.#onRange = onRange;

    // The browser's own scroll anchoring would apply each shift a second time.
    element.style.overflowAnchor = "none";
    if (!element.hasAttribute("tabindex")) {
      element.tabIndex = 0;
    }
  }

  isFor(element: HTMLElement, rowHeight: number): boolean {
    return element === this.#element && rowHeight === this.#rowHeight;
  }

  /** Follows the element until `stop`. After that, it can be started again, and returns to the same rows. */
  start(): void {
    const element = this.#element;
    this.#listening = new AbortController();
    const options = { signal: this.#listening.signal };
    element.addEventListener("scroll", () => this.#requestRange(), options);
    element.addEventListener("focusin", event => (this.#focused = event.target as Element), options);
    element.addEventListener("focusout", () => queueMicrotask(() => this.#keepFocus()), options);

    // Test environments such as jsdom have no ResizeObserver.
    this.#resizeObserver = typeof ResizeObserver === "undefined" ? undefined : new ResizeObserver(() => this.#requestRange());
    this.#resizeObserver?.observe(element);
  }

  /** Call it when a page is in the DOM, before the browser paints. */
  drawn({ users, offset }: Rows, isLoading = false): void {
    // A list is empty while its query is opened again. Like a hidden one, it loses its scroll position, which #measure restores later.
    this.#isReloading = isLoading && this.#scrollTop > 0;
    if (this.#isReloading) {
      this.#wasHidden = true;
      return;
    }

    // If the list has become shorter, the browser has already scrolled up to its new end.
    const { scrollTop, scrollHeight, clientHeight } = this.#element;
    const before = this.#wasHidden || this.#scrollTop > scrollHeight - clientHeight ? this.#scrollTop : scrollTop;
    const shift = before > 0 ? this.#shiftOfVisibleRows(Math.floor(before / this.#rowHeight), { users, offset }) : 0;
    if (shift !== 0) {
      this.#scrollTo(before + shift * this.#rowHeight);
    }

    this.#drawn = { users, offset };
    this.#keepFocus();
    this.#requestRange();
  }

  /** Returns to the top, for another topic or filter. */
  restart(): void {
    this.#isReloading = false;
    this.#scrollTo(0);
    this.#requestId = undefined;
    this.#requestRange();
  }

  stop(): void {
    this.#wasHidden = true;
    this.#listening?.abort();
    this.#resizeObserver?.disconnect();
  }

  get #visibleRows(): number {
    return Math.ceil(this.#height / this.#rowHeight) + 1;
  }

  #scrollTo(top: number): void {
    this.#scrollTop = Math.max(0, top);
    if (this.#element.scrollTop !== top) {
      this.#element.scrollTo({ top, behavior: "instant" });
    }
  }

  #measure(): void {
    const height = this.#element.clientHeight;
    const isHidden = this.#isReloading || (height === 0 && this.#height > 0);
    if (!isHidden) {
      if (this.#wasHidden) {
        this.#scrollTo(this.#scrollTop);
      }

      // Safari reports a negative position while the list bounces.
      this.#scrollTop = Math.max(0, this.#element.scrollTop);
      this.#height = height;
    }

    this.#wasHidden = isHidden;
  }

  /** By how many rows the visible users have moved. It is the median, so that the list does not follow one user who was renamed. */
  #shiftOfVisibleRows(topRow: number, next: Rows): number {
    const positions = new Map(next.users.map(({ key }, row) => [key, next.offset + row]));
    const shifts = this.#drawn.users.flatMap(({ key }, row) => {
      const [before, after] = [this.#drawn.offset + row, positions.get(key)];
      return after !== undefined && before >= topRow && before < topRow + this.#visibleRows ? after - before : [];
    });
    return shifts.sort((one, other) => one - other)[Math.floor(shifts.length / 2)] ?? 0;
  }

  #requestRange(): void {
    this.#measure();
    const topRow = Math.floor(this.#scrollTop / this.#rowHeight);
    const anchorRow = Math.min(topRow, OVERSCAN_ROWS);
    const anchor = this.#scrollTop > 0 ? this.#drawn.users[topRow - this.#drawn.offset]?.key : undefined;
    const limit = Math.min(this.#visibleRows + 2 * OVERSCAN_ROWS, PAGE_LIMIT_MAX);

    // The server moves an anchored page by itself, so a new offset alone needs no query.
    const requestId = JSON.stringify([anchor ?? topRow, anchorRow, limit]);
    if (requestId !== this.#requestId) {
      this.#requestId = requestId;
      this.#onRange({ offset: topRow - anchorRow, limit, ...(anchor !== undefined && { anchor, anchorRow }) });
    }
  }

  /** Moves the focus from a removed row to the list, so that the keyboard keeps scrolling it. */
  #keepFocus(): void {
    const page = this.#element.ownerDocument;
    if (this.#focused?.isConnected === false && page.activeElement === page.body) {
      this.#element.focus({ preventScroll: true });
    }

    this.#focused = this.#element.contains(page.activeElement) ? page.activeElement : null;
  }
}
