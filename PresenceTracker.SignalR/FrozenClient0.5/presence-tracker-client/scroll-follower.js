// The rows that are loaded on each side of the visible ones.
const OVERSCAN_ROWS = 15;
const PAGE_LIMIT_MAX = 500;
/** The range of a list that has not been measured yet. @internal */
export const FIRST_RANGE = { offset: 0, limit: 2 * OVERSCAN_ROWS };
/** Positions the rows of a page, and adds placeholders for the rest of the requested range. @internal */
export function layOut({ users, offset, total, status }, requested, rowHeight) {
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
export function checkRowHeight(rowHeight) {
    if (!Number.isFinite(rowHeight) || rowHeight <= 0) {
        throw new RangeError(`Invalid rowHeight '${rowHeight}' (${typeof rowHeight}). Expected a positive number of pixels.`);
    }
}
/**
 * Requests the range that a scrolling element shows, anchored to its first visible user, and scrolls along when those rows move.
 * @internal
 */
export class ScrollFollower {
    #element;
    #rowHeight;
    #onRange;
    #listening = new AbortController();
    #resizeObserver;
    #drawn = { users: [], offset: 0 };
    #scrollTop = 0;
    #requestId;
    #focused = null;
    constructor(element, rowHeight, onRange) {
        this.#element = element;
        this.#rowHeight = rowHeight;
        this.#onRange = onRange;
        // The browser's own scroll anchoring would apply each shift a second time.
        element.style.overflowAnchor = "none";
        if (!element.hasAttribute("tabindex")) {
            element.tabIndex = 0;
        }
        const options = { signal: this.#listening.signal };
        element.addEventListener("scroll", () => this.#requestRange(), options);
        element.addEventListener("focusin", event => (this.#focused = event.target), options);
        element.addEventListener("focusout", () => queueMicrotask(() => this.#keepFocus()), options);
        // Test environments such as jsdom have no ResizeObserver.
        this.#resizeObserver = typeof ResizeObserver === "undefined" ? undefined : new ResizeObserver(() => this.#requestRange());
        this.#resizeObserver?.observe(element);
    }
    /** Call it when a page is in the DOM, before the browser paints. */
    drawn({ users, offset }) {
        // If the list has become shorter, the browser has already scrolled up to its new end.
        const { scrollTop, scrollHeight, clientHeight } = this.#element;
        const before = this.#scrollTop > scrollHeight - clientHeight ? this.#scrollTop : scrollTop;
        const shift = before > 0 ? this.#shiftOfVisibleRows(Math.floor(before / this.#rowHeight), { users, offset }) : 0;
        if (shift !== 0) {
            this.#element.scrollTo({ top: before + shift * this.#rowHeight, behavior: "instant" });
        }
        this.#drawn = { users, offset };
        this.#keepFocus();
        this.#requestRange();
    }
    /** Returns to the top, for another topic or filter. */
    restart() {
        if (this.#element.scrollTop > 0) {
            this.#element.scrollTo({ top: 0, behavior: "instant" });
        }
        this.#requestId = undefined;
        this.#requestRange();
    }
    stop() {
        this.#listening.abort();
        this.#resizeObserver?.disconnect();
    }
    get #visibleRows() {
        return Math.ceil(this.#element.clientHeight / this.#rowHeight) + 1;
    }
    /** Uses the median, so that the list does not follow one user who was renamed. */
    #shiftOfVisibleRows(topRow, next) {
        const positions = new Map(next.users.map(({ key }, row) => [key, next.offset + row]));
        const shifts = this.#drawn.users.flatMap(({ key }, row) => {
            const [before, after] = [this.#drawn.offset + row, positions.get(key)];
            return after !== undefined && before >= topRow && before < topRow + this.#visibleRows ? after - before : [];
        });
        return shifts.sort((one, other) => one - other)[Math.floor(shifts.length / 2)] ?? 0;
    }
    #requestRange() {
        // Safari reports a negative position while the list bounces.
        this.#scrollTop = Math.max(0, this.#element.scrollTop);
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
    #keepFocus() {
        const page = this.#element.ownerDocument;
        if (this.#focused?.isConnected === false && page.activeElement === page.body) {
            this.#element.focus({ preventScroll: true });
        }
        this.#focused = this.#element.contains(page.activeElement) ? page.activeElement : null;
    }
}
